//! Finds the fields and lists of a label from its punctuation, so that no format needs its own rules.

use std::ops::Range;

/// The text between two separators.
#[derive(Clone, Copy)]
pub struct Field<'a> {
    pub start: usize,
    pub text: &'a str,
}

pub struct Structure<'a> {
    /// The fields that can be omitted alone, in order: the outermost fields, and the named fields of objects. A field with
    /// further fields is not among them.
    pub fields: Vec<Field<'a>>,
    /// The items in each pair of brackets, the innermost first.
    pub groups: Vec<Vec<Field<'a>>>,
}

/// A pair of brackets whose end is still to come.
struct Open<'a> {
    /// The start of the field that has the brackets.
    field_start: usize,
    is_in_list: bool,
    items: Vec<Field<'a>>,
}

pub fn is_separator(c: char) -> bool {
    matches!(c, ' ' | ',' | ';' | '|' | '&')
}

impl<'a> Field<'a> {
    pub fn range(&self) -> Range<usize> {
        self.start..self.start + self.text.len()
    }

    /// The name in `name=value` or `'name': value`.
    pub fn name(&self) -> Option<&'a str> {
        let (name, _) = self.text.split_once(['=', ':'])?;
        let is_in_string = name.matches('"').count() % 2 == 1;
        (!is_in_string && !name.contains(['{', '[', '('])).then_some(name)
    }

    /// Whether the field has no name, or a name that looks like the key of a map.
    pub fn may_be_entry(&self) -> bool {
        self.name().is_none_or(|name| {
            name == "…" || !name.starts_with('#') && name.contains(|c: char| c.is_ascii_digit())
        })
    }
}

impl<'a> Structure<'a> {
    pub fn of(label: &'a str) -> Structure<'a> {
        let mut structure = Structure {
            fields: Vec::new(),
            groups: Vec::new(),
        };
        let mut open: Vec<Open> = Vec::new();
        let mut start = 0;
        let mut is_in_string = false;
        for (position, c) in label.char_indices().chain([(label.len(), ' ')]) {
            let text = &label[start..position];
            let is_in_list = open.last().is_some_and(|it| it.is_in_list);
            let closes = matches!(c, '}' | ']' | ')') && !open.is_empty();
            is_in_string ^= c == '"' && !text.ends_with('\\');
            if is_in_string {
                continue;
            }
            if matches!(c, '{' | '[' | '(') {
                open.push(Open {
                    field_start: start,
                    is_in_list: is_in_list || c == '[',
                    items: Vec::new(),
                });
                start = position + 1;
            } else if closes || is_separator(c) && !(c == ' ' && text.ends_with(':')) {
                let field = Field { start, text };
                if !text.is_empty() {
                    let is_simple = !text.ends_with(['}', ']', ')']) || text.ends_with("[]");
                    if is_simple && (open.is_empty() || !is_in_list && field.name().is_some()) {
                        structure.fields.push(field);
                    }
                    open.last_mut().into_iter().for_each(|it| it.items.push(field));
                }
                start = position + 1;
                if let Some(closed) = open.pop_if(|_| closes) {
                    start = closed.field_start;
                    structure.groups.push(closed.items);
                }
            }
        }
        structure
    }
}
