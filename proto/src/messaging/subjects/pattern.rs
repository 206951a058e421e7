//! Subjects, and the patterns that match them.
//!
//! The [`Shape`] of a pattern says where its wildcards are. Of all patterns with one shape, only one can match a
//! subject, so matching takes one lookup per shape, however many patterns there are.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::slice::Slice;
use crate::api::error::{Error, Result};
use crate::hash;
use crate::limits::{SUBJECT_BYTES, SUBJECT_PATTERNS, SUBJECT_SHAPES, SUBJECT_TOKENS};

/// Bits 0 to 15 mark the tokens `*`, bits 16 to 20 count all tokens, and bit 21 marks a last token `>`. A pattern
/// without wildcards has the shape 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Shape(pub(super) u32);

impl Shape {
    const LITERAL: Self = Self(0);
    const TAIL: u32 = 1 << 21;

    /// Returns the pattern of this shape that matches a subject, if there is one.
    fn pattern_for(self, subject: &str) -> Option<Cow<'_, str>> {
        if self == Self::LITERAL {
            return Some(subject.into());
        }
        let (count, has_tail) = (self.0 >> 16 & 31, self.0 & Self::TAIL != 0);
        let (mut tokens, mut pattern) = (subject.split('.'), String::with_capacity(subject.len()));
        for index in 0..count {
            let token = tokens.next()?;
            pattern += if index == 0 { "" } else { "." };
            pattern += match index {
                _ if has_tail && index + 1 == count => ">",
                _ if self.0 >> index & 1 == 1 => "*",
                _ => token,
            };
        }
        (has_tail || tokens.next().is_none()).then_some(pattern.into())
    }
}

/// What other members store of a pattern. A collision only makes them send a message that the receiver drops.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Fingerprint {
    pub(super) hash: u64,
    pub(super) shape: Shape,
}

/// A valid pattern.
#[derive(Clone, Copy)]
pub(super) struct Pattern<'a> {
    text: &'a str,
    shape: Shape,
}

fn invalid(text: &str, reason: &str) -> Error {
    let shown: String = text.chars().take(80).collect();
    let dots = if shown.len() < text.len() { "..." } else { "" };
    Error::invalid(format!("the subject {shown:?}{dots} is invalid: {reason}"))
}

impl<'a> Pattern<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self> {
        if text.len() > SUBJECT_BYTES {
            let reason = format!("it has {} bytes, and the limit is {SUBJECT_BYTES}", text.len());
            return Err(invalid(text, &reason));
        }
        if text.chars().any(|letter| letter.is_whitespace() || letter.is_control()) {
            return Err(invalid(text, "it must not contain whitespace or control characters"));
        }
        let (mut wildcards, mut count) = (0, 0);
        for token in text.as_bytes().split(|byte| *byte == b'.') {
            if token.is_empty() || count == SUBJECT_TOKENS {
                let reason = format!(
                    "it takes 1 to {SUBJECT_TOKENS} non-empty tokens separated by dots, such as \"room.42\""
                );
                return Err(invalid(text, &reason));
            }
            if wildcards & Shape::TAIL != 0 {
                return Err(invalid(text, "the wildcard > must be the last token"));
            }
            wildcards |= match token {
                b"*" => 1 << count,
                b">" => Shape::TAIL,
                _ => 0,
            };
            count += 1;
        }
        let shape = if wildcards == 0 { Shape::LITERAL } else { Shape(wildcards | count << 16) };
        Ok(Self { text, shape })
    }

    pub(super) const fn text(self) -> &'a str {
        self.text
    }

    pub(super) fn fingerprint(self) -> Fingerprint {
        Fingerprint { hash: hash::subject_pattern(self.text), shape: self.shape }
    }

    pub(super) fn matches(self, subject: &str) -> bool {
        self.shape.pattern_for(subject).is_some_and(|pattern| pattern == self.text)
    }

    pub(super) fn is_literal(self) -> bool {
        self.shape == Shape::LITERAL
    }

    /// Returns a text with which all matching subjects begin.
    pub(super) fn prefix(self) -> &'a str {
        let found = self.text.split_once(['*', '>']).filter(|_| !self.is_literal());
        found.map_or(self.text, |(prefix, _)| prefix)
    }
}

/// # Errors
/// `invalid_config` unless the text is a subject, with or without wildcards.
pub(crate) fn check_pattern(text: &str) -> Result<()> {
    Pattern::parse(text).map(drop)
}

/// # Errors
/// `invalid_config` unless the text is a subject without wildcards.
pub(crate) fn check_subject(text: &str) -> Result<()> {
    if Pattern::parse(text)?.is_literal() {
        return Ok(());
    }
    Err(invalid(text, "only calls that subscribe, list or watch accept the wildcards * and >"))
}

/// The number of patterns of each shape.
#[derive(Default)]
pub(super) struct Shapes(BTreeMap<Shape, usize>);

impl Shapes {
    pub(super) fn add(&mut self, shape: Shape) {
        *self.0.entry(shape).or_default() += 1;
    }

    pub(super) fn remove(&mut self, shape: Shape) {
        match self.0.get_mut(&shape) {
            Some(count @ 2..) => *count -= 1,
            _ => {
                self.0.remove(&shape);
            }
        }
    }

    /// Returns all patterns of these shapes that match a subject.
    pub(super) fn candidates<'a>(
        &self,
        subject: &'a str,
    ) -> impl Iterator<Item = (Fingerprint, Cow<'a, str>)> {
        self.0.keys().filter_map(move |&shape| {
            let text = shape.pattern_for(subject)?;
            Some((Pattern { text: &text, shape }.fingerprint(), text))
        })
    }
}

/// The patterns to which the application has subscribed, or those that it watches.
#[derive(Default)]
pub(super) struct PatternSet {
    patterns: BTreeSet<(Fingerprint, Box<str>)>,
    shapes: Shapes,
}

impl PatternSet {
    /// Returns whether the pattern is new.
    ///
    /// # Errors
    /// `busy` at a limit.
    pub(super) fn insert(&mut self, pattern: Pattern<'_>) -> Result<bool> {
        let entry = (pattern.fingerprint(), pattern.text.into());
        if self.patterns.contains(&entry) {
            return Ok(false);
        }
        let reached = if self.patterns.len() >= SUBJECT_PATTERNS {
            format!("{SUBJECT_PATTERNS} patterns")
        } else if self.shapes.0.len() >= SUBJECT_SHAPES
            && !self.shapes.0.contains_key(&pattern.shape)
        {
            format!("{SUBJECT_SHAPES} different arrangements of wildcards")
        } else {
            self.shapes.add(pattern.shape);
            return Ok(self.patterns.insert(entry));
        };
        let text = format!(
            "cannot add {:?}: this application has {reached} in the group, which is the limit",
            pattern.text
        );
        Err(Error::busy(text))
    }

    /// Removes a pattern. Returns its fingerprint if no other pattern has the same.
    pub(super) fn remove(&mut self, pattern: Pattern<'_>) -> Option<Fingerprint> {
        let (fingerprint, _) = self.patterns.take(&(pattern.fingerprint(), pattern.text.into()))?;
        self.shapes.remove(pattern.shape);
        self.texts(fingerprint).next().is_none().then_some(fingerprint)
    }

    pub(super) fn matches(&self, subject: &str) -> bool {
        self.matching(subject).next().is_some()
    }

    /// Returns the patterns that match a subject.
    pub(super) fn matching(&self, subject: &str) -> impl Iterator<Item = &str> {
        let candidates = self.shapes.candidates(subject);
        candidates
            .filter_map(|(fingerprint, text)| self.texts(fingerprint).find(|own| *own == text))
    }

    pub(super) fn discard(&mut self, slice: &mut Slice) {
        slice.discard(|| self.patterns.pop_first());
    }

    fn texts(&self, fingerprint: Fingerprint) -> impl Iterator<Item = &str> {
        let from = self.patterns.range((fingerprint, Box::default())..);
        from.take_while(move |(other, _)| *other == fingerprint).map(|(_, text)| &**text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All sequences of up to four of these tokens.
    fn sequences(tokens: &[&'static str]) -> Vec<Vec<&'static str>> {
        let mut all = vec![vec![]];
        for length in 0..4 {
            let shorter: Vec<_> = all.iter().filter(|it| it.len() == length).cloned().collect();
            all.extend(
                shorter
                    .iter()
                    .flat_map(|it| tokens.iter().map(|last| [&it[..], &[*last]].concat())),
            );
        }
        all.split_off(1)
    }

    fn by_definition(pattern: &[&str], subject: &[&str]) -> bool {
        match (pattern, subject) {
            ([">"], [_, ..]) | ([], []) => true,
            ([wanted, pattern @ ..], [token, subject @ ..]) => {
                (*wanted == "*" || wanted == token) && by_definition(pattern, subject)
            }
            _ => false,
        }
    }

    #[test]
    fn every_short_pattern_matches_as_defined() {
        for tokens in sequences(&["a", "a*", "*", ">"]) {
            let (text, mut set) = (tokens.join("."), PatternSet::default());
            let parsed = Pattern::parse(&text);
            assert_eq!(parsed.is_err(), tokens[..tokens.len() - 1].contains(&">"), "{text}");
            let Ok(pattern) = parsed else { continue };
            assert_eq!([set.insert(pattern), set.insert(pattern)], [Ok(true), Ok(false)]);
            for subject in sequences(&["a", "a*", "é"]) {
                let (expected, subject) = (by_definition(&tokens, &subject), subject.join("."));
                let found = [pattern.matches(&subject), set.matches(&subject)];
                assert_eq!(found, [expected; 2], "{text} and {subject}");
                assert!(!expected || subject.starts_with(pattern.prefix()));
            }
            assert_eq!(
                [set.remove(pattern), set.remove(pattern)],
                [Some(pattern.fingerprint()), None]
            );
            assert!(set.shapes.0.is_empty());
        }
    }

    #[test]
    fn an_error_says_what_is_accepted() {
        let (long, deep) = ("x".repeat(256), ["x"; 17].join("."));
        assert_eq!([check_subject(&long[1..]), check_subject(&deep[2..])], [Ok(()), Ok(())]);
        for (text, reason) in [
            ("", "non-empty tokens"),
            ("a..b", "non-empty tokens"),
            ("a.", "non-empty tokens"),
            (&deep, "1 to 16"),
            (&long, "the limit is 255"),
            ("a b", "whitespace"),
            ("a\0", "control"),
            ("a.*", "wildcards"),
        ] {
            assert!(check_subject(text).unwrap_err().message().contains(reason), "{text}");
        }
    }

    #[test]
    fn the_number_of_shapes_is_limited() {
        let mut set = PatternSet::default();
        let mut insert = |stars: usize, token| {
            let tokens: Vec<_> =
                (0..16).map(|it| if stars >> it & 1 == 1 { "*" } else { token }).collect();
            set.insert(Pattern::parse(&tokens.join(".")).unwrap()).map_err(|error| error.code())
        };
        assert!((0..SUBJECT_SHAPES).all(|stars| insert(stars, "a") == Ok(true)));
        assert_eq!(
            [insert(SUBJECT_SHAPES, "a"), insert(1, "b")],
            [Err(crate::ErrorCode::Busy), Ok(true)]
        );
    }
}
