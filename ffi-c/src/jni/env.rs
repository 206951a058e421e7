//! The few functions of the Java virtual machine that the native methods use.
//!
//! A function that returns `None` leaves an exception pending. The native method must then return
//! without calling another one (JNI specification, "Exception Handling").

use std::ffi::c_void;
use std::ptr::null_mut;

use jni_sys::{JNI_OK, JNIEnv, JNINativeMethod, jbyteArray, jclass, jlong, jlongArray, jobject};

use super::Method;

/// The `JNIEnv` of the current native method. Only the virtual machine creates one.
#[derive(Clone, Copy)]
#[repr(transparent)]
pub(super) struct Env(*mut JNIEnv);

/// Calls a function from the table. All of those used here exist since JNI 1.4.
macro_rules! call {
    ($env:ident.$function:ident($($argument:expr),*)) => {
        ((**$env.0).v1_4.$function)($env.0, $($argument),*)
    };
}

impl Env {
    /// Binds a method, if the class declares it.
    pub(super) unsafe fn register(self, class: jclass, method: &Method) {
        let method = JNINativeMethod {
            name: method.name.as_ptr().cast_mut(),
            signature: method.signature.as_ptr().cast_mut(),
            fnPtr: method.function,
        };
        // SAFETY: the caller passes a class, and a function that matches its signature.
        unsafe {
            if call!(self.RegisterNatives(class, &raw const method, 1)) != JNI_OK {
                // An older jar lacks this method, which is no error.
                call!(self.ExceptionClear());
            }
        }
    }

    /// Copies an array. Pinning it instead would stop the garbage collector while a call waits.
    pub(super) unsafe fn read(self, array: jbyteArray) -> Option<Vec<u8>> {
        // SAFETY: the caller passes an array that is not null. The copy initialises all its bytes.
        unsafe {
            let length = call!(self.GetArrayLength(array));
            let mut bytes = self.allocate::<u8>(length.unsigned_abs() as usize)?;
            if length > 0 {
                call!(self.GetByteArrayRegion(array, 0, length, bytes.as_mut_ptr().cast()));
            }
            bytes.set_len(length.unsigned_abs() as usize);
            Some(bytes)
        }
    }

    /// Returns a new array with these bytes.
    pub(super) fn array(self, bytes: &[u8]) -> Option<jbyteArray> {
        let Ok(length) = i32::try_from(bytes.len()) else {
            return self.out_of_memory();
        };
        // SAFETY: the new array has the length of the bytes.
        unsafe {
            let array = call!(self.NewByteArray(length));
            if array.is_null() {
                return None;
            }
            call!(self.SetByteArrayRegion(array, 0, length, bytes.as_ptr().cast()));
            Some(array)
        }
    }

    /// Writes words to the start of an array, which can be null if there are none.
    pub(super) unsafe fn store(self, array: jlongArray, words: &[jlong]) {
        if !words.is_empty() {
            // SAFETY: the caller passes an array. The virtual machine checks its length.
            unsafe { call!(self.SetLongArrayRegion(array, 0, words.len() as i32, words.as_ptr())) };
        }
    }

    /// Returns a direct `ByteBuffer` for memory that the caller keeps valid.
    pub(super) unsafe fn wrap(self, start: *mut c_void, length: jlong) -> Option<jobject> {
        // SAFETY: the caller passes that many bytes.
        let buffer = unsafe { call!(self.NewDirectByteBuffer(start, length)) };
        (!buffer.is_null()).then_some(buffer)
    }

    /// Returns the start and the capacity of a direct `ByteBuffer`.
    pub(super) unsafe fn unwrap(self, buffer: jobject) -> (*mut c_void, usize) {
        // SAFETY: the caller passes an object. For other buffers the results are null and -1.
        let (start, capacity) = unsafe {
            (
                call!(self.GetDirectBufferAddress(buffer)),
                call!(self.GetDirectBufferCapacity(buffer)),
            )
        };
        usize::try_from(capacity).map_or((null_mut(), 0), |capacity| (start, capacity))
    }

    /// Returns an empty vector with a capacity. Java throws an error where Rust would abort.
    pub(super) fn allocate<T>(self, capacity: usize) -> Option<Vec<T>> {
        let mut vector = Vec::new();
        if vector.try_reserve_exact(capacity).is_err() {
            return self.out_of_memory();
        }
        Some(vector)
    }

    /// Throws `OutOfMemoryError`, and returns `None`.
    fn out_of_memory<T>(self) -> Option<T> {
        // SAFETY: both strings end in NUL. If the class is not found, that error is pending.
        unsafe {
            let class = call!(self.FindClass(c"java/lang/OutOfMemoryError".as_ptr()));
            if !class.is_null() {
                call!(self.ThrowNew(class, c"seafoam cannot allocate a copy".as_ptr()));
            }
        }
        None
    }
}
