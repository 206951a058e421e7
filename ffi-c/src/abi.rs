//! Conversions between C and Rust: handles, strings, results and panics. The exports use them to
//! read pointers from C.

use std::any::Any;
use std::collections::BTreeMap;
use std::ffi::{CStr, CString, c_char, c_void};
use std::mem::MaybeUninit;
use std::mem::forget;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seafoam_core::{Error, ErrorCode, Result, limits};
use seafoam_os::postpone_cancellation;

use crate::error::{seafoam_code, seafoam_error};

/// Code of a successful call.
pub(crate) const OK: seafoam_code = 0;

/// A handle that the header declares without `const`.
pub(crate) type NonConst<T> = T;
/// Bytes whose length the header names `key_length`.
pub(crate) type OwnerKey = [u8];
/// An array of at most `MOST` strings.
pub(crate) type Texts<'call, const MOST: usize> = [&'call str];
/// Tags, which C passes as an array of names and one of values.
pub(crate) type Tags = BTreeMap<String, String>;
/// The caller's memory for a flat batch.
pub(crate) type Buffer = [MaybeUninit<u8>];

/// A type that a function can return. `FAILED` stands for no result, and follows a panic.
pub(crate) trait Answer: Copy {
    const FAILED: Self;
}

macro_rules! answers {
    ($($type:ty = $failed:expr;)*) => {
        $(impl Answer for $type { const FAILED: Self = $failed; })*
    };
}

answers! {
    () = ();
    bool = false;
    i32 = -1;
    i64 = -1;
    u8 = 0;
    u16 = 0;
    u32 = 0;
    u64 = 0;
    usize = 0;
    f64 = seafoam_core::PING_NO_DATA;
}

impl<T> Answer for *const T {
    const FAILED: Self = ptr::null();
}

impl<T> Answer for *mut T {
    const FAILED: Self = ptr::null_mut();
}

/// Runs the body of a function that reports no error. Catches panics, because unwinding into C is
/// undefined behaviour. Also postpones a cancellation of the thread.
pub(crate) fn guard<T: Answer>(body: impl FnOnce() -> Option<T>) -> T {
    let _guard = postpone_cancellation();
    match catch_unwind(AssertUnwindSafe(body)) {
        Ok(answer) => answer.unwrap_or(T::FAILED),
        Err(payload) => {
            forget(payload); // its destructor could panic
            T::FAILED
        }
    }
}

/// Result of the body of a function that can fail: nothing, or a code that is not an error.
pub(crate) trait Outcome {
    fn code(self) -> seafoam_code;
}

impl Outcome for () {
    fn code(self) -> seafoam_code {
        OK
    }
}

impl Outcome for seafoam_code {
    fn code(self) -> seafoam_code {
        self
    }
}

/// Runs the body of a function that can fail, as [`guard`] does. Returns its code, and stores an
/// error object or NULL in `error` unless that is NULL.
///
/// # Safety
/// `error` is NULL or memory for one pointer.
pub(crate) unsafe fn run_fallible<T: Outcome>(
    error: *mut *mut seafoam_error,
    body: impl FnOnce() -> Result<T>,
) -> seafoam_code {
    let _guard = postpone_cancellation();
    let outcome = catch_unwind(AssertUnwindSafe(body))
        .unwrap_or_else(|payload| Err(panicked(payload)))
        .map(Outcome::code);
    // SAFETY: the caller's contract.
    let error = unsafe { Out::new(error) };
    outcome.unwrap_or_else(|failure| {
        let code = code_of(failure.code());
        if error.is_wanted() {
            error.give(seafoam_error::new(failure));
        }
        code
    })
}

/// Converts a caught panic to the error `internal`.
fn panicked(payload: Box<dyn Any + Send>) -> Error {
    let what = payload
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no further details".to_owned());
    forget(payload); // its destructor could panic
    Error::internal(format!("a defect in seafoam stopped the call: {what}"))
}

/// Returns the number of an error code in the C API.
pub(crate) fn code_of(code: ErrorCode) -> seafoam_code {
    seafoam_code::from(code.number())
}

/// Returns an error about an argument that the function does not accept.
pub(crate) fn bad_argument(name: &str, what: &str) -> Error {
    Error::invalid(format!("argument {name} {what}"))
}

/// Takes back a handle that [`Out::give`] has given to C.
///
/// # Safety
/// `pointer` is NULL, or came from a `Box` and was not reclaimed yet.
pub(crate) unsafe fn reclaim<T>(pointer: *mut T) -> Option<Box<T>> {
    // SAFETY: the caller's contract.
    (!pointer.is_null()).then(|| unsafe { Box::from_raw(pointer) })
}

/// # Safety
/// `pointer` is NULL, or a handle that stays valid during the call.
pub(crate) unsafe fn borrow<'call, T>(pointer: *const T, name: &str) -> Result<&'call T> {
    // SAFETY: the caller's contract.
    unsafe { pointer.as_ref() }.ok_or_else(|| bad_argument(name, "is NULL"))
}

/// # Safety
/// `pointer` is NULL, or bytes that end in NUL and stay valid during the call.
pub(crate) unsafe fn read_text<'call>(pointer: *const c_char, name: &str) -> Result<&'call str> {
    if pointer.is_null() {
        return Err(bad_argument(name, "is NULL"));
    }
    // SAFETY: the caller's contract, and the pointer is not NULL.
    let bytes = unsafe { CStr::from_ptr(pointer) };
    bytes.to_str().map_err(|fault| {
        let place = fault.valid_up_to();
        bad_argument(name, &format!("is not UTF-8 from byte {place} on"))
    })
}

/// Reads a string that can be NULL or empty, and returns `None` in these cases.
///
/// # Safety
/// As for [`read_text`].
pub(crate) unsafe fn read_optional_text<'call>(
    pointer: *const c_char,
    name: &str,
) -> Result<Option<&'call str>> {
    if pointer.is_null() {
        return Ok(None);
    }
    // SAFETY: the caller's contract.
    Ok(Some(unsafe { read_text(pointer, name) }?).filter(|text| !text.is_empty()))
}

/// Borrows bytes from C. NULL is accepted only with length 0.
///
/// # Safety
/// `pointer` is NULL, or `length` bytes that stay valid during the call.
pub(crate) unsafe fn read_bytes<'call>(
    pointer: *const c_void,
    length: usize,
    name: &str,
) -> Result<&'call [u8]> {
    if length == 0 {
        return Ok(&[]);
    }
    if pointer.is_null() {
        return Err(bad_argument(name, &format!("is NULL with length {length}")));
    }
    if isize::try_from(length).is_err() {
        return Err(bad_argument(name, &format!("cannot have length {length}")));
    }
    // SAFETY: the caller's contract. The pointer is not NULL, and the length does not exceed that
    // of any object.
    Ok(unsafe { std::slice::from_raw_parts(pointer.cast(), length) })
}

/// Reads tags from an array of names and an array of values.
///
/// # Safety
/// `names` and `values` are NULL, or arrays of `count` strings.
pub(crate) unsafe fn read_pairs(
    names: *const *const c_char,
    values: *const *const c_char,
    count: usize,
) -> Result<Tags> {
    if count > limits::TAGS_BYTES {
        let most = limits::TAGS_BYTES;
        return Err(bad_argument("count", &format!("= {count} is over {most}")));
    }
    if count > 0 && (names.is_null() || values.is_null()) {
        return Err(bad_argument("names or values", "is NULL"));
    }
    let mut all = BTreeMap::new();
    for index in 0..count {
        // SAFETY: the caller's contract. The arrays are not NULL if they have an element.
        let (name, value) = unsafe { (*names.add(index), *values.add(index)) };
        // SAFETY: the caller's contract.
        let (name, value) = unsafe { (read_text(name, "names")?, read_text(value, "values")?) };
        all.insert(name.to_owned(), value.to_owned());
    }
    Ok(all)
}

/// Reads an array of strings.
///
/// # Safety
/// `texts` is NULL or an array of `count` strings.
pub(crate) unsafe fn read_texts<'a>(
    texts: *const *const c_char,
    count: usize,
    most: usize,
    name: &str,
) -> Result<Vec<&'a str>> {
    if count > most {
        return Err(bad_argument("count", &format!("= {count} is over {most}")));
    }
    if count > 0 && texts.is_null() {
        return Err(bad_argument(name, "is NULL"));
    }
    // SAFETY: the caller's contract.
    (0..count).map(|index| unsafe { read_text(*texts.add(index), name) }).collect()
}

/// # Safety
/// `buffer` is NULL, or memory for `capacity` bytes that nothing else uses during the call.
pub(crate) unsafe fn buffer_at<'call>(
    buffer: *mut c_void,
    capacity: usize,
) -> Result<&'call mut Buffer> {
    if buffer.is_null() {
        return Err(bad_argument("buffer", "is NULL"));
    }
    let capacity = capacity.min(u32::MAX as usize); // offsets in a batch have 32 bits
    // SAFETY: the caller's contract.
    Ok(unsafe { std::slice::from_raw_parts_mut(buffer.cast(), capacity) })
}

/// Returns the address of borrowed bytes, and stores their number.
pub(crate) fn lend_bytes(bytes: &[u8], length: MaybeOut<usize>) -> *const u8 {
    length.put(bytes.len());
    bytes.as_ptr()
}

/// Memory of the caller for one result. A function with such a parameter rejects NULL.
#[derive(Clone, Copy)]
pub(crate) struct Out<T>(*mut T);

/// Memory for a result that the caller can decline by passing NULL.
pub(crate) type MaybeOut<T> = Out<T>;

impl<T: Answer> Out<T> {
    /// Stores the empty value immediately, so that the caller never reads old memory.
    ///
    /// # Safety
    /// `pointer` is NULL, or memory for one value that stays valid during the call.
    pub(crate) unsafe fn new(pointer: *mut T) -> Self {
        Self(pointer).put(T::FAILED);
        Self(pointer)
    }

    /// Rejects NULL.
    pub(crate) fn required(self, name: &str) -> Result<Self> {
        if !self.is_wanted() {
            return Err(bad_argument(name, "is NULL, and the result must go somewhere"));
        }
        Ok(self)
    }

    pub(crate) fn is_wanted(self) -> bool {
        !self.0.is_null()
    }

    /// Stores the result, unless the caller has passed NULL.
    pub(crate) fn put(self, value: T) {
        if self.is_wanted() {
            // SAFETY: the contract of `new`.
            unsafe { self.0.write(value) };
        }
    }
}

impl<T> Out<*mut T> {
    /// Gives a handle to the caller, which only [`reclaim`] can free.
    pub(crate) fn give(self, value: T) {
        if self.is_wanted() {
            self.put(Box::into_raw(Box::new(value)));
        }
    }

    /// Gives a handle to the caller, or leaves the result NULL.
    pub(crate) fn give_some(self, value: Option<T>) {
        if let Some(value) = value {
            self.give(value);
        }
    }
}

impl Out<*mut c_char> {
    /// Gives a string to the caller, who frees it with `seafoam_string_free`.
    pub(crate) fn give_text(self, value: &str) {
        if self.is_wanted() {
            self.put(c_string(value).into_raw());
        }
    }
}

/// Lends a value to a handle without counting the reference. C has no lifetimes, so the handle
/// cannot have one.
///
/// # Safety
/// The reference must not be used after the value is dropped.
pub(crate) unsafe fn lend<T>(value: &T) -> &'static T {
    // SAFETY: the caller's contract.
    unsafe { &*ptr::from_ref(value) }
}

/// Converts a string for C. The library's own strings contain no NUL. A NUL in a string from
/// another member becomes a replacement character, so that the rest stays visible.
pub(crate) fn c_string(text: &str) -> CString {
    CString::new(text).or_else(|_| CString::new(text.replace('\0', "\u{fffd}"))).unwrap_or_default()
}

pub(crate) fn c_strings(texts: &[Arc<str>]) -> Vec<CString> {
    texts.iter().map(|text| c_string(text)).collect()
}

/// Locks a mutex. If another call panicked under the lock, the data is still consistent.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Converts a timeout in milliseconds. A negative value waits without limit.
pub(crate) fn timeout(millis: i64) -> Duration {
    u64::try_from(millis).map_or(limits::WAIT, Duration::from_millis)
}

/// Converts a time in milliseconds for which 0 selects the default.
pub(crate) fn unless_zero(millis: u64) -> Option<Duration> {
    (millis != 0).then(|| Duration::from_millis(millis))
}

/// Returns the value with this number. C passes enumerations as integers, so any number can arrive.
pub(crate) fn value_of<T: Copy>(
    name: &str,
    number: i32,
    all: &'static [T],
    number_of: fn(T) -> u8,
) -> Result<T> {
    let found = all.iter().copied().find(|value| i32::from(number_of(*value)) == number);
    found.ok_or_else(|| {
        let numbers: Vec<String> = all.iter().map(|value| number_of(*value).to_string()).collect();
        let numbers = numbers.join(", ");
        bad_argument(name, &format!("= {number} is none of {numbers}"))
    })
}

/// Data of the caller that is passed to each call of its function. `drop` runs exactly once, when
/// the function can no longer be called.
pub(crate) struct UserData {
    data: *mut c_void,
    drop: seafoam_drop,
}

/// Function that frees the `user_data` of a callback. It is called when the callback will not be
/// called again.
pub type seafoam_drop = Option<unsafe extern "C" fn(user_data: *mut c_void)>;

// SAFETY: the header states that the function and its data are used on a thread of the library.
unsafe impl Send for UserData {}

impl UserData {
    pub(crate) fn new(data: *mut c_void, drop: seafoam_drop) -> Self {
        Self { data, drop }
    }

    pub(crate) fn pointer(&self) -> *mut c_void {
        self.data
    }
}

impl Drop for UserData {
    fn drop(&mut self) {
        if let Some(drop) = self.drop {
            // SAFETY: the caller provided the function and its data for this call.
            unsafe { drop(self.data) };
        }
    }
}

/// User data that several functions or threads share.
pub(crate) struct SharedData(pub(crate) UserData);

// SAFETY: only the pointer is read, and the header states on which threads the functions run.
unsafe impl Sync for SharedData {}

impl SharedData {
    pub(crate) fn pointer(&self) -> *mut c_void {
        self.0.pointer()
    }
}
