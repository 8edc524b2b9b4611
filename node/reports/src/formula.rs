//! Parses and evaluates the formula of a report column, which consists of numbers, names, `+ - * /` and
//! parentheses.

/// The maximum length of a formula. It also bounds the parser's recursion depth.
pub const LENGTH_MAX: usize = 300;

/// One token of a parsed formula. A formula is a list of these in reverse Polish notation.
#[derive(Debug, Clone, PartialEq)]
pub enum Term<Name> {
    Number(f64),
    Name(Name),
    Operator(char),
}

/// Parses a formula into reverse Polish notation. On failure, returns the text from the point of the error
/// onwards.
pub fn parse(text: &str) -> Result<Vec<Term<String>>, String> {
    let mut parser = Parser { rest: text, terms: Vec::new() };
    match parser.sum() {
        Some(()) if parser.rest.trim().is_empty() => Ok(parser.terms),
        _ => Err(parser.rest.trim().to_owned()),
    }
}

struct Parser<'a> {
    rest: &'a str,
    terms: Vec<Term<String>>,
}

impl Parser<'_> {
    fn operator(&mut self, among: &str) -> Option<char> {
        let text = self.rest.trim_start();
        let operator = text.chars().next().filter(|operator| among.contains(*operator))?;
        self.rest = &text[1..];
        Some(operator)
    }

    fn chain(&mut self, operators: &str, part: fn(&mut Self) -> Option<()>) -> Option<()> {
        part(self)?;
        while let Some(operator) = self.operator(operators) {
            part(self)?;
            self.terms.push(Term::Operator(operator));
        }
        Some(())
    }

    fn sum(&mut self) -> Option<()> {
        self.chain("+-", |parser| parser.chain("*/", Self::single))
    }

    fn single(&mut self) -> Option<()> {
        if self.operator("(").is_some() {
            self.sum()?;
            return self.operator(")").map(|_| ());
        }
        let text = self.rest.trim_start();
        let end = text.find(|one: char| !one.is_ascii_alphanumeric() && !"_.,".contains(one));
        let (word, rest) = text.split_at(end.unwrap_or(text.len()));
        self.terms.push(match word.chars().next()? {
            '0'..='9' => Term::Number(word.replace(',', ".").parse().ok()?),
            _ => Term::Name(word.to_owned()),
        });
        self.rest = rest;
        Some(())
    }
}

/// Evaluates a formula, looking names up with `of`. Returns `None` if a name has no value or a division by
/// zero occurs.
pub fn value<Name>(terms: &[Term<Name>], of: impl Fn(&Name) -> Option<f64>) -> Option<f64> {
    let mut stack = Vec::new();
    for term in terms {
        let value = match term {
            Term::Number(number) => *number,
            Term::Name(name) => of(name)?,
            Term::Operator(operator) => {
                let (right, left) = (stack.pop()?, stack.pop()?);
                match operator {
                    '+' => left + right,
                    '-' => left - right,
                    '*' => left * right,
                    _ => left / right,
                }
            }
        };
        stack.push(Some(value).filter(|value: &f64| value.is_finite())?);
    }
    stack.pop()
}
