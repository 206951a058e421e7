//! Conversions between the arguments and results of Java and those of the C API.

use std::ffi::{c_char, c_void};
use std::ptr;

use jni_sys::{jbyteArray, jlong, jobject};

use super::Env;

/// A number, truth value or pointer. Java passes and receives each of them as a `long`.
pub(super) trait Word {
    fn word(self) -> jlong;
    fn from_word(word: jlong) -> Self;
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl Word for $type {
            fn word(self) -> jlong {
                self as jlong
            }

            fn from_word(word: jlong) -> Self {
                word as Self
            }
        }
    )*};
}

integers!(u8, i32, u32, i64, u64, usize);

impl Word for () {
    fn word(self) -> jlong {
        0
    }

    fn from_word(_: jlong) {}
}

impl Word for bool {
    fn word(self) -> jlong {
        self.into()
    }

    fn from_word(word: jlong) -> Self {
        word != 0
    }
}

impl Word for f64 {
    fn word(self) -> jlong {
        self.to_bits().word()
    }

    fn from_word(word: jlong) -> Self {
        Self::from_bits(u64::from_word(word))
    }
}

impl<T> Word for *mut T {
    fn word(self) -> jlong {
        self.expose_provenance().word()
    }

    fn from_word(word: jlong) -> Self {
        ptr::with_exposed_provenance_mut(usize::from_word(word))
    }
}

impl<T> Word for *const T {
    fn word(self) -> jlong {
        self.cast_mut().word()
    }

    fn from_word(word: jlong) -> Self {
        <*mut T>::from_word(word).cast_const()
    }
}

/// An argument of a native method, in a form that stays valid during the call.
pub(super) trait Argument: Sized {
    type Java;

    /// Returns `None` if an exception is pending. Objects must not be null.
    unsafe fn receive(env: Env, value: Self::Java) -> Option<Self>;
}

/// Any [`Word`].
pub(super) struct Long(jlong);

impl Long {
    pub(super) fn get<T: Word>(&self) -> T {
        T::from_word(self.0)
    }
}

impl Argument for Long {
    type Java = jlong;

    unsafe fn receive(_: Env, value: jlong) -> Option<Self> {
        Some(Self(value))
    }
}

/// A payload, or UTF-8 that ends in NUL. JNI's own strings are not UTF-8.
pub(super) struct Bytes(Vec<u8>);

impl Bytes {
    pub(super) fn get<T>(&self) -> *const T {
        self.0.as_ptr().cast()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

impl Argument for Bytes {
    type Java = jbyteArray;

    unsafe fn receive(env: Env, value: jbyteArray) -> Option<Self> {
        // SAFETY: the caller passes an array.
        unsafe { env.read(value) }.map(Self)
    }
}

/// A list of strings, which arrive in one array. Each of them ends in NUL.
pub(super) struct Texts {
    starts: Vec<*const c_char>,
    _bytes: Vec<u8>,
}

impl Texts {
    pub(super) fn get(&self) -> *const *const c_char {
        self.starts.as_ptr()
    }

    pub(super) fn len(&self) -> usize {
        self.starts.len()
    }
}

impl Argument for Texts {
    type Java = jbyteArray;

    unsafe fn receive(env: Env, value: jbyteArray) -> Option<Self> {
        // SAFETY: the caller passes an array.
        let bytes = unsafe { env.read(value) }?;
        let texts = bytes.split_inclusive(|&byte| byte == 0);
        let mut starts = env.allocate(texts.clone().count())?;
        starts.extend(texts.map(|text| text.as_ptr().cast()));
        Some(Self { starts, _bytes: bytes })
    }
}

/// A direct `ByteBuffer` that a function fills.
pub(super) struct Buffer(*mut c_void, usize);

impl Buffer {
    pub(super) fn get(&self) -> *mut c_void {
        self.0
    }

    pub(super) fn len(&self) -> usize {
        self.1
    }
}

impl Argument for Buffer {
    type Java = jobject;

    unsafe fn receive(env: Env, value: jobject) -> Option<Self> {
        // SAFETY: the caller passes an object.
        let (start, capacity) = unsafe { env.unwrap(value) };
        Some(Self(start, capacity))
    }
}
