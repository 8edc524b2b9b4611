//! Parses and evaluates the formula of a report column, which consists of numbers, names, `+ - * /` and
//! parentheses.

/// The maximum length of a formula. It also bounds the parser's recursion depth.
pub const LENGTH_MAX: usize = 300;

/// One token of a parsed formula. A formula is a list of these in reverse Polish notation.
#[derive(Debug, Clone, PartialEq)]
pub enum Term<Name> {
    Number(f64),
    Name(Name),
    Sign(char),
}

/// Parses a formula into reverse Polish notation. On failure, returns the text from the point of the error
/// onwards.
pub fn parse(text: &str) -> Result<Vec<Term<String>>, String> {
    let mut reader = Reader { rest: text, terms: Vec::new() };
    match reader.sum() {
        Some(()) if reader.rest.trim().is_empty() => Ok(reader.terms),
        _ => Err(reader.rest.trim().to_owned()),
    }
}

struct Reader<'a> {
    rest: &'a str,
    terms: Vec<Term<String>>,
}

impl Reader<'_> {
    fn sign(&mut self, among: &str) -> Option<char> {
        let text = self.rest.trim_start();
        let sign = text.chars().next().filter(|sign| among.contains(*sign))?;
        self.rest = &text[1..];
        Some(sign)
    }

    fn chain(&mut self, signs: &str, part: fn(&mut Self) -> Option<()>) -> Option<()> {
        part(self)?;
        while let Some(sign) = self.sign(signs) {
            part(self)?;
            self.terms.push(Term::Sign(sign));
        }
        Some(())
    }

    fn sum(&mut self) -> Option<()> {
        self.chain("+-", |reader| reader.chain("*/", Self::single))
    }

    fn single(&mut self) -> Option<()> {
        if self.sign("(").is_some() {
            self.sum()?;
            return self.sign(")").map(|_| ());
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
            Term::Sign(sign) => {
                let (right, left) = (stack.pop()?, stack.pop()?);
                match sign {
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
