//! The types of the fields of events: the name of each in the manifest, and where a batch carries
//! its value.

use std::sync::Arc;

use super::error::Error;
use super::event::LinkDirection;
use super::headers::Payload;
use super::label::Label;
use super::node::{Node, NodeStatus};
use super::validity::{VALIDITY_FIELDS, Validity};

/// An event in the one form that all kinds share. Batches hold events in this form.
///
/// Each place holds one field of the event, or none.
#[derive(Debug, Default)]
pub struct FlatEvent<'event> {
    /// The node that the event is about.
    pub node: Option<&'event Arc<Node>>,
    /// A whole number.
    pub number: Option<u64>,
    /// A numbered word, a flag, or a small number that may be absent (-1).
    pub status: Option<i32>,
    /// A second value like `status`.
    pub previous: Option<i32>,
    /// One or two texts, or a list of names.
    pub text: Option<FlatText<'event>>,
    /// A payload, or a second list of names.
    pub bytes: Option<FlatText<'event>>,
    /// The headers of the payload: each name and each value, followed by NUL.
    pub headers: &'event str,
}

/// The value of the field `text` or `bytes` of a [`FlatEvent`].
#[derive(Clone, Copy, Debug)]
pub enum FlatText<'event> {
    /// A text in UTF-8, or a payload.
    Bytes(&'event [u8]),
    /// A label, whose text is not made before somebody needs it.
    Label(&'event Label),
    /// Names, none of which contains a line end.
    Names(&'event [Arc<str>]),
    /// Two texts without a line end.
    Pair(&'event [u8], &'event [u8]),
}

/// Puts a value into a place that is empty.
fn put<T>(place: &mut Option<T>, value: T) {
    debug_assert!(place.is_none(), "two fields of this kind of event use the same place");
    *place = Some(value);
}

impl<'event> FlatEvent<'event> {
    fn number(&mut self, number: impl Into<u64>) {
        put(&mut self.number, number.into());
    }

    /// Stores a small value in `status`, or in `previous` if it is the second one.
    fn word(&mut self, word: impl Into<i32>) {
        let is_first = self.status.is_none();
        put(if is_first { &mut self.status } else { &mut self.previous }, word.into());
    }

    /// Stores a text. A second one makes a pair with the first.
    fn text(&mut self, text: &'event str) {
        if let Some(FlatText::Bytes(first)) = self.text {
            self.text = Some(FlatText::Pair(first, text.as_bytes()));
        } else {
            put(&mut self.text, FlatText::Bytes(text.as_bytes()));
        }
    }
}

/// A type that a field of an event can have.
pub(super) trait Field {
    /// The name of the type in the manifest.
    const SHAPE: &'static str;
    /// The fields that the manifest lists in place of this one. Most types have none.
    const PARTS: &'static [(&'static str, &'static str)] = &[];

    /// Puts the value into its place.
    fn flatten<'event>(&'event self, flat: &mut FlatEvent<'event>);
}

macro_rules! fields {
    ($($type:ty, $shape:literal, |$value:ident, $flat:ident| $put:expr;)*) => {
        $(impl Field for $type {
            const SHAPE: &'static str = $shape;

            fn flatten<'event>(&'event self, $flat: &mut FlatEvent<'event>) {
                let $value = self;
                $put;
            }
        })*
    };
}

fields! {
    Arc<Node>, "Node", |node, flat| put(&mut flat.node, node);
    Option<Arc<Node>>, "Node or none", |node, flat| flat.node = node.as_ref();
    u8, "u8", |number, flat| flat.number(*number);
    u32, "u32", |number, flat| flat.number(*number);
    u64, "u64", |number, flat| flat.number(*number);
    bool, "bool", |flag, flat| flat.word(*flag);
    Option<u8>, "u8 or none", |number, flat| flat.word(number.map_or(-1, i32::from));
    NodeStatus, "NodeStatus", |status, flat| flat.word(status.number());
    LinkDirection, "LinkDirection", |direction, flat| flat.word(direction.number());
    Arc<str>, "text", |text, flat| flat.text(text);
    Label, "text", |label, flat| put(&mut flat.text, FlatText::Label(label));
    Arc<[u8]>, "bytes", |bytes, flat| put(&mut flat.bytes, FlatText::Bytes(bytes));
}

impl Field for Payload {
    const SHAPE: &'static str = "bytes";

    fn flatten<'event>(&'event self, flat: &mut FlatEvent<'event>) {
        put(&mut flat.bytes, FlatText::Bytes(self));
        flat.headers = self.headers().as_text();
    }
}

impl Field for Arc<[Arc<str>]> {
    const SHAPE: &'static str = "list of text";

    fn flatten<'event>(&'event self, flat: &mut FlatEvent<'event>) {
        let is_first = flat.text.is_none();
        put(if is_first { &mut flat.text } else { &mut flat.bytes }, FlatText::Names(self));
    }
}

impl Field for Option<Arc<Error>> {
    const SHAPE: &'static str = "text or none";

    fn flatten<'event>(&'event self, flat: &mut FlatEvent<'event>) {
        if let Some(error) = self {
            flat.number(error.code().number());
            flat.text(error.message());
            flat.word(error.is_member_gone());
            flat.word(error.application_code().unwrap_or(0));
        }
    }
}

impl Field for Arc<Validity> {
    const SHAPE: &'static str = "Validity";
    const PARTS: &'static [(&'static str, &'static str)] = VALIDITY_FIELDS;

    fn flatten<'event>(&'event self, flat: &mut FlatEvent<'event>) {
        flat.word(self.state.number());
        flat.word(self.basis.number());
        put(&mut flat.text, FlatText::Names(&self.seen));
        flat.number(self.needed);
        put(&mut flat.bytes, FlatText::Names(&self.missing));
    }
}

/// The fields of a kind as the manifest lists them: `own`, or the parts of its only field.
pub(super) const fn listed(
    own: &'static [(&'static str, &'static str)],
    parts: &[&'static [(&'static str, &'static str)]],
) -> &'static [(&'static str, &'static str)] {
    match parts {
        [parts] if !parts.is_empty() => parts,
        _ => own,
    }
}
