//! Types of version 0.1.0 that have other names, fields or variants in `seafoam-proto`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{
    Error, Event, LogLevel, MemberKeys, Node, StreamKind, TermQuality, Time, election, wire,
};

/// Converts the value of a field from one version to the other.
pub(super) trait Convert<T> {
    fn convert(self) -> T;
}

impl<A: Convert<B>, B> Convert<Option<B>> for Option<A> {
    fn convert(self) -> Option<B> {
        self.map(A::convert)
    }
}

impl<A: Convert<C>, B: Convert<D>, C, D> Convert<(C, D)> for (A, B) {
    fn convert(self) -> (C, D) {
        (self.0.convert(), self.1.convert())
    }
}

/// Types of fields that are the same in both versions.
macro_rules! same {
    ($($type:ty),* $(,)?) => {
        $(impl Convert<$type> for $type {
            fn convert(self) -> $type {
                self
            }
        })*
    };
}

same!(bool, u8, u16, u32, u64, usize, f64, String, Duration, SocketAddr, Time, [u8; 16], Vec<u8>);
same!(Arc<str>, Arc<[u8]>, Vec<String>, Vec<Arc<Node>>, Result<Vec<MemberKeys>, Error>);
same!(Event, LogLevel, StreamKind, (u64, Time, TermQuality), election::ListFile);
same!(wire::Candidacy, wire::Evidence, wire::IndexSet, wire::KeyIds, wire::Status);
same!(election::rules::Verdict);

/// Defines a type as version 0.1.0 had it, and its conversions.
///
/// `struct Old = New` converts in both directions, `struct Old from New` only to the old type.
/// `field as name` is a field that is now called `name`. The variants of an enum are written as
/// `Old = New`, with the fields of the old one. After `else` follows what the old type lacks: the
/// value of new fields, or what becomes of new variants.
macro_rules! renamed {
    ($(#[$meta:meta])* struct $old:ident = $now:ty {
        $($field:ident $(as $name:ident)?: $type:ty),* $(,)?
    } $(else { ..$others:expr })?) => {
        renamed! {
            $(#[$meta])* struct $old from $now { $($field $(as $name)?: $type),* }
        }
        impl From<$old> for $now {
            fn from(old: $old) -> Self {
                let $old { $($field),* } = old;
                $(let $field = $field.convert();)*
                Self { $($($name:)? $field,)* $(..$others)? }
            }
        }
        impl Convert<$now> for $old {
            fn convert(self) -> $now {
                self.into()
            }
        }
    };
    ($(#[$meta:meta])* struct $old:ident from $now:ty {
        $($field:ident $(as $name:ident)?: $type:ty),* $(,)?
    }) => {
        $(#[$meta])*
        pub struct $old {
            $(pub $field: $type),*
        }
        impl From<$now> for $old {
            fn from(now: $now) -> Self {
                type Now = $now;
                let Now { $($($name:)? $field,)* .. } = now;
                $(let $field = $field.convert();)*
                Self { $($field),* }
            }
        }
        impl Convert<$old> for $now {
            fn convert(self) -> $old {
                self.into()
            }
        }
    };
    ($(#[$meta:meta])* enum $old:ident = $now:ty {
        $($variant:ident = $new:ident $(($($inner:ident: $of:ty),+))? $({
            $($field:ident $(as $name:ident)?: $type:ty),* $(,)?
        })?),* $(,)?
    } $(else { $($rest:tt)* })?) => {
        renamed! {
            $(#[$meta])* enum $old from $now {
                $($variant = $new $(($($inner: $of),+))? $({ $($field $(as $name)?: $type),* })?),*
            } $(else { $($rest)* })?
        }
        impl From<$old> for $now {
            fn from(old: $old) -> Self {
                match old {
                    $($old::$variant $(($($inner),+))? $({ $($field),* })? => {
                        $($(let $inner = $inner.convert();)+)?
                        $($(let $field = $field.convert();)*)?
                        Self::$new $(($($inner),+))? $({ $($($name:)? $field),* })?
                    })*
                }
            }
        }
        impl Convert<$now> for $old {
            fn convert(self) -> $now {
                self.into()
            }
        }
    };
    ($(#[$meta:meta])* enum $old:ident from $now:ty {
        $($variant:ident = $new:ident $(($($inner:ident: $of:ty),+))? $({
            $($field:ident $(as $name:ident)?: $type:ty),* $(,)?
        })?),* $(,)?
    } $(else { $($added:pat => $instead:expr),* $(,)? })?) => {
        $(#[$meta])*
        pub enum $old {
            $($variant $(($($of),+))? $({ $($field: $type),* })?),*
        }
        impl From<$now> for $old {
            fn from(now: $now) -> Self {
                type Now = $now;
                match now {
                    $(Now::$new $(($($inner),+))? $({ $($($name:)? $field,)* .. })? => {
                        $($(let $inner = $inner.convert();)+)?
                        $($(let $field = $field.convert();)*)?
                        Self::$variant $(($($inner),+))? $({ $($field),* })?
                    })*
                    $($($added => $instead,)*)?
                }
            }
        }
        impl Convert<$old> for $now {
            fn convert(self) -> $old {
                self.into()
            }
        }
    };
}

/// Defines methods that did not change, for a type whose first field is the present type.
macro_rules! same_methods {
    (&self: $(fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {
        $(pub fn $name(&self, $($argument: $type),*) $(-> $result)? {
            self.0.$name($($argument),*)
        })*
    };
    (&mut self: $(fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {
        $(pub fn $name(&mut self, $($argument: $type),*) $(-> $result)? {
            self.0.$name($($argument),*)
        })*
    };
}

pub(super) use {renamed, same_methods};
