//! The native methods with which Java reads the library's memory, and allocates large buffers.

use std::ffi::CStr;
use std::mem::MaybeUninit;
use std::ptr::{self, null_mut};
use std::slice;

use jni_sys::{jbyteArray, jclass, jlong, jobject};

use super::values::Word;
use super::{Env, Method};

pub(super) const METHODS: &[Method] = &[
    Method { name: c"readText", signature: c"(J)[B", function: read_text as *mut _ },
    Method { name: c"readBytes", signature: c"(JJ)[B", function: read_bytes as *mut _ },
    Method {
        name: c"allocateBuffer",
        signature: c"(J)Ljava/nio/ByteBuffer;",
        function: allocate_buffer as *mut _,
    },
    Method {
        name: c"freeBuffer",
        signature: c"(Ljava/nio/ByteBuffer;)V",
        function: free_buffer as *mut _,
    },
];

unsafe extern "system" fn read_text(env: Env, _: jclass, start: jlong) -> jbyteArray {
    // SAFETY: Java passes a string that the library returned, and never NULL.
    let text = unsafe { CStr::from_ptr(Word::from_word(start)) };
    env.array(text.to_bytes()).unwrap_or_default()
}

unsafe extern "system" fn read_bytes(env: Env, _: jclass, start: jlong, len: jlong) -> jbyteArray {
    let bytes = match usize::from_word(len) {
        0 => &[],
        // SAFETY: Java passes bytes that the library returned, with their length.
        length => unsafe { slice::from_raw_parts(Word::from_word(start), length) },
    };
    env.array(bytes).unwrap_or_default()
}

/// Unlike `ByteBuffer.allocateDirect`, this does not depend on the garbage collector to free it.
/// The buffer consists of words, because the structs of a batch need their alignment. It is not
/// cleared, so the pages that a batch does not fill cost nothing.
unsafe extern "system" fn allocate_buffer(env: Env, _: jclass, bytes: jlong) -> jobject {
    let count = usize::from_word(bytes).div_ceil(size_of::<u64>());
    let Some(mut words) = env.allocate::<MaybeUninit<u64>>(count) else { return null_mut() };
    // SAFETY: the vector has this capacity. Java reads only what the library has written.
    unsafe { words.set_len(count) };
    let words = Box::into_raw(words.into_boxed_slice());
    // SAFETY: the words are valid until `free_buffer`. They are freed here only without a buffer.
    unsafe {
        env.wrap(words.cast(), (count * size_of::<u64>()).word()).unwrap_or_else(|| {
            drop(Box::from_raw(words));
            null_mut()
        })
    }
}

unsafe extern "system" fn free_buffer(env: Env, _: jclass, buffer: jobject) {
    // SAFETY: Java passes a result of `allocate_buffer`, once, and does not use it afterwards.
    unsafe {
        let (start, bytes) = env.unwrap(buffer);
        let words = ptr::slice_from_raw_parts_mut(
            start.cast::<MaybeUninit<u64>>(),
            bytes / size_of::<u64>(),
        );
        drop(Box::from_raw(words));
    }
}
