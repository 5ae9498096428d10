//! Fields of a descriptor that take one value or a list of them, such as `status = [200, "3xx"]`.

use crate::Invalid;
use schemars::{Schema, json_schema};
use serde::de::{DeserializeOwned, Error, SeqAccess, Unexpected, Visitor};
use std::fmt;
use std::marker::PhantomData;

/// Parses the forms of such a field. The `one_or_list!` macro implements `Deserialize` and `JsonSchema` with
/// this trait.
pub trait OneOrList: Sized {
    /// Describes all forms, in errors and in the schema.
    const EXPECTED: &'static str;
    type Element: DeserializeOwned;

    fn schema_of_one() -> Schema;

    fn of_text(text: &str) -> Result<Self, Invalid>;

    /// Returns `None` if the field takes no numbers.
    fn of_number(_: i64) -> Option<Result<Self, Invalid>> {
        None
    }

    /// Combines the elements of a list, which is never empty.
    fn of_list(elements: Vec<Self::Element>) -> Self;
}

macro_rules! one_or_list {
    ($field:ident) => {
        impl<'de> serde::Deserialize<'de> for $field {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_any($crate::one_or_list::FormVisitor(std::marker::PhantomData))
            }
        }

        impl schemars::JsonSchema for $field {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($field).into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $crate::one_or_list::schema::<Self>()
            }
        }
    };
}
pub(super) use one_or_list;

pub fn schema<T: OneOrList>() -> Schema {
    let one = T::schema_of_one();
    json_schema!({"description": T::EXPECTED, "anyOf": [one, {"type": "array", "items": one, "minItems": 1}]})
}

pub struct FormVisitor<T>(pub PhantomData<T>);

impl<'de, T: OneOrList> Visitor<'de> for FormVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        T::of_text(text).map_err(E::custom)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        let read = T::of_number(number).ok_or_else(|| E::invalid_type(Unexpected::Signed(number), &self))?;
        read.map_err(E::custom)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        let read = T::of_number(i64::try_from(number).unwrap_or(i64::MAX));
        let read = read.ok_or_else(|| E::invalid_type(Unexpected::Unsigned(number), &self))?;
        read.map_err(E::custom)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<T, A::Error> {
        let mut elements = Vec::new();
        while let Some(element) = list.next_element()? {
            elements.push(element);
        }
        if elements.is_empty() {
            let reason = format!("the list is empty; expected {}", T::EXPECTED);
            return Err(A::Error::custom(reason));
        }
        Ok(T::of_list(elements))
    }
}
