//! XML as templates see it: elements by their local names, reached by paths such as `Payee/OrgAccount/@accountNumber`.

use minijinja::{
    Error, ErrorKind, State, Value,
    value::{Object, from_args},
};

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// Size limit of one message's XML.
pub const XML_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Limit on element nesting. Parsing and copying recurse, so this bounds the stack.
const DEPTH_MAX: usize = 64;
/// Limit on the number of element and text nodes in one message.
const NODES_MAX: u32 = 1_000_000;

/// Parses within the bounds. A document type is refused, so there are no entities.
pub(crate) fn parse(xml: &str) -> Result<roxmltree::Document<'_>, String> {
    if xml.len() > XML_BYTES_MAX {
        return Err(format!("more than {XML_BYTES_MAX} bytes"));
    }
    okno_text::xml::check_limits(xml).map_err(|excess| excess.texts().1)?;
    let options = roxmltree::ParsingOptions { nodes_limit: NODES_MAX, ..Default::default() };
    roxmltree::Document::parse_with_options(xml, options)
        .map_err(|error| crate::error::one_line(&error.to_string(), 200))
}

fn too_deep() -> String {
    format!("elements lie more than {DEPTH_MAX} deep")
}

/// Converts an XML element to a template value.
pub(crate) fn of(node: roxmltree::Node<'_, '_>) -> Result<Arc<Element>, String> {
    if node.range().len() > XML_BYTES_MAX {
        return Err(format!("more than {XML_BYTES_MAX} bytes"));
    }
    Element::of(node, 0)
}

#[derive(Debug)]
pub(crate) struct Element {
    pub name: String,
    pub text: Text,
    pub attributes: Vec<(String, Text)>,
    pub children: Vec<Arc<Element>>,
}

/// A value that remembers whether a template has read it.
#[derive(Debug)]
pub(crate) struct Text(String, AtomicBool);

impl Text {
    fn new(text: &str) -> Self {
        Self(text.to_owned(), false.into())
    }

    fn read(&self) -> &str {
        self.1.store(true, Relaxed);
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn unread(&self) -> Option<&str> {
        (!self.1.load(Relaxed)).then_some(&self.0)
    }
}

impl Element {
    fn of(node: roxmltree::Node<'_, '_>, depth: usize) -> Result<Arc<Self>, String> {
        if depth > DEPTH_MAX {
            return Err(too_deep());
        }
        let text: String =
            node.children().filter(roxmltree::Node::is_text).filter_map(|text| text.text()).collect();
        let children = node.children().filter(roxmltree::Node::is_element);
        Ok(Arc::new(Self {
            name: node.tag_name().name().to_owned(),
            text: Text::new(text.trim()),
            attributes: node
                .attributes()
                .map(|one| {
                    (
                        one.name().to_owned(),
                        Text(one.value().to_owned(), (one.namespace() == Some(crate::testing::XSI)).into()),
                    )
                })
                .collect(),
            children: children.map(|child| Self::of(child, depth + 1)).collect::<Result<_, _>>()?,
        }))
    }

    /// Returns the elements at `path`. A step is a local name, `*` for any child or `.` for the current
    /// element.
    fn all<'a>(self: &'a Arc<Self>, path: &str) -> Vec<&'a Arc<Self>> {
        let steps = path.split('/').filter(|step| !matches!(*step, "" | "."));
        steps.fold(vec![self], |reached, step| {
            let children = reached.into_iter().flat_map(|element| &element.children);
            let found = Vec::from_iter(children.filter(|child| step == "*" || child.name == step));
            // An empty element says only that it is there.
            for child in found.iter().filter(|child| child.name == step && child.text.0.is_empty()) {
                child.text.read();
            }
            found
        })
    }

    /// Appends the path and the text of every attribute and descendant, except the children and `@attributes`
    /// that `known` names.
    fn rest(&self, prefix: &str, known: &[&str], found: &mut Vec<Value>) {
        let pair = |name: &str, text: &str| {
            Value::from(vec![Value::from(format!("{prefix}{name}")), Value::from(text)])
        };
        for (name, text) in &self.attributes {
            if !known.contains(&format!("@{name}").as_str()) {
                found.push(pair(name, text.read()));
            }
        }
        for child in self.children.iter().filter(|child| !known.contains(&child.name.as_str())) {
            if !child.text.0.is_empty() {
                found.push(pair(&child.name, child.text.read()));
            }
            child.rest(&format!("{prefix}{}/", child.name), &[], found);
        }
    }

    fn text_at<'a>(self: &'a Arc<Self>, path: &str) -> Option<&'a str> {
        let Some((path, name)) = path.split_once('@') else {
            return self.all(path).first().map(|element| element.text.read());
        };
        let mut attributes = self.all(path).into_iter().flat_map(|element| &element.attributes);
        attributes.find(|(key, _)| key == name).map(|(_, value)| value.read())
    }
}

impl Object for Element {
    /// Returns the text at the path `key`. A missing path yields an empty string, because most parts of an
    /// answer are optional.
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        Some(Value::from(self.text_at(key.as_str()?).unwrap_or_default()))
    }

    fn is_true(self: &Arc<Self>) -> bool {
        true
    }

    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        method: &str,
        args: &[Value],
    ) -> Result<Value, Error> {
        let value = |element: &Arc<Self>| Value::from_dyn_object(Arc::clone(element));
        match method {
            "name" => Ok(Value::from(self.name.as_str())),
            "attributes" => {
                Ok(Value::from_pairs(self.attributes.iter().map(|(name, text)| (name.as_str(), text.read()))))
            }
            "all" => {
                let (path,): (&str,) = from_args(args)?;
                Ok(Value::from(self.all(path).into_iter().map(value).collect::<Vec<_>>()))
            }
            "rest" => {
                let known: Vec<&str> = args.iter().filter_map(Value::as_str).collect();
                let mut found = Vec::new();
                self.rest("", &known, &mut found);
                Ok(Value::from(found))
            }
            "one" => {
                let (path,): (&str,) = from_args(args)?;
                Ok(self.all(path).into_iter().next().map_or(Value::from(()), value))
            }
            _ => Err(Error::from(ErrorKind::UnknownMethod)),
        }
    }
}
