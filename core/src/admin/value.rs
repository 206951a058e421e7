//! JSON values.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use json_event_parser::{JsonEvent, SliceJsonParser, WriterJsonSerializer};
use seafoam_proto::SortedMap;

/// Reads an object whose members are texts or null. Returns `None` for any other JSON.
#[allow(clippy::wildcard_enum_match_arm)] // all other parts of JSON are refused alike
pub(super) fn read_texts(bytes: &[u8]) -> Option<BTreeMap<String, Option<String>>> {
    let mut parser = SliceJsonParser::new(bytes);
    let mut next = || parser.next()?.ok();
    let mut members = BTreeMap::new();
    let Some(JsonEvent::StartObject) = next() else { return None };
    loop {
        let name = match next()? {
            JsonEvent::ObjectKey(name) => name.into_owned(),
            JsonEvent::EndObject => break,
            _ => return None,
        };
        let value = match next()? {
            JsonEvent::String(text) => Some(text.into_owned()),
            JsonEvent::Null => None,
            _ => return None,
        };
        members.insert(name, value);
    }
    // Nothing may follow the object.
    parser.next().is_none().then_some(members)
}

/// A type with a representation in JSON.
pub(super) trait ToJson {
    /// Returns the JSON text, on one line.
    fn to_json(&self) -> String;
}

/// The members of an object as JSON texts, sorted by name.
#[derive(Default)]
pub(super) struct Object(SortedMap<String, String>);

impl Object {
    pub(super) fn with(mut self, name: &str, value: impl ToJson) -> Self {
        self.0.insert(name.to_owned(), value.to_json());
        self
    }
}

impl<Name: AsRef<str>, T: ToJson> FromIterator<(Name, T)> for Object {
    fn from_iter<I: IntoIterator<Item = (Name, T)>>(members: I) -> Self {
        members
            .into_iter()
            .fold(Self::default(), |all, (name, value)| all.with(name.as_ref(), value))
    }
}

/// Creates an object: `object!({"name": value, ...})`.
macro_rules! object {
    ({$($name:literal: $value:expr),* $(,)?}) => {
        $crate::admin::value::Object::default()$(.with($name, $value))*
    };
}

/// Creates an object from fields of a struct: `fields!(node; name, address)`.
macro_rules! fields {
    ($record:expr; $($field:ident),*) => {
        $crate::admin::value::Object::default()$(.with(stringify!($field), &$record.$field))*
    };
}

/// Represents structs as objects with these fields.
macro_rules! records {
    ($($type:ty: $($field:ident),*;)*) => {$(
        impl ToJson for $type {
            fn to_json(&self) -> String {
                fields!(self; $($field),*).to_json()
            }
        }
    )*};
}

/// Represents types as the text that they display.
macro_rules! texts {
    ($($type:ty),*) => {$(
        impl ToJson for $type {
            fn to_json(&self) -> String {
                self.to_string().as_str().to_json()
            }
        }
    )*};
}

pub(super) use {fields, object, records, texts};

texts!(String, IpAddr);

/// No number of the API is infinite or NaN, for which JSON has no text.
macro_rules! literals {
    ($($type:ty),*) => {$(
        impl ToJson for $type {
            fn to_json(&self) -> String {
                self.to_string()
            }
        }
    )*};
}

literals!(bool, u8, u16, u32, u64, usize, f64);

impl ToJson for str {
    fn to_json(&self) -> String {
        let mut writer = WriterJsonSerializer::new(Vec::new());
        let written = writer.serialize_event(JsonEvent::String(self.into()));
        // Writing to memory cannot fail.
        let bytes = written.and_then(|()| writer.finish()).unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default()
    }
}

impl ToJson for Object {
    fn to_json(&self) -> String {
        let members = self.0.iter().map(|(name, json)| format!("{}:{json}", name.to_json()));
        format!("{{{}}}", members.collect::<Vec<_>>().join(","))
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn to_json(&self) -> String {
        format!("[{}]", self.iter().map(T::to_json).collect::<Vec<_>>().join(","))
    }
}

impl<T: ToJson> ToJson for Option<T> {
    fn to_json(&self) -> String {
        self.as_ref().map_or_else(|| "null".to_owned(), T::to_json)
    }
}

impl<T: ToJson + ?Sized> ToJson for &T {
    fn to_json(&self) -> String {
        T::to_json(self)
    }
}

impl<T: ToJson + ?Sized> ToJson for Arc<T> {
    fn to_json(&self) -> String {
        T::to_json(self)
    }
}

#[cfg(test)]
mod tests {
    use super::{ToJson, read_texts};

    #[test]
    fn special_characters_are_escaped() {
        let value =
            object!({"a\"\n": "\u{1}\\ é", "list": vec![None, Some(object!({}))], "number": 0.25});
        assert_eq!(value.to_json(), r#"{"a\"\n":"\u0001\\ é","list":[null,{}],"number":0.25}"#);
    }

    #[test]
    fn only_objects_of_texts_are_read() {
        let read = read_texts(r#" {"a": "\u00e9", "b": null} "#.as_bytes()).expect("an object");
        assert_eq!(read["a"].as_deref(), Some("é"));
        assert_eq!(read["b"], None);
        for text in
            ["", "{", "[]", r#"{"a": 1}"#, r#"{"a": {}}"#, r#"{"a": "b"} x"#, r#"{"a" "b"}"#]
        {
            assert!(read_texts(text.as_bytes()).is_none(), "{text}");
        }
    }
}
