//! The native methods of the Java binding. Each one converts its arguments and calls one function
//! of the C API, so Java has no rules of its own here. `make bless` lists them in `methods.rs`.
//!
//! The library exports only the two methods that bind all the others. It has no
//! `JNI_OnLoad`, because that would collide with the one of a library that links this one
//! statically. It keeps no reference to a Java object and never calls Java, so its threads are safe
//! when a class loader is collected or the virtual machine exits.

mod env;
mod memory;
#[rustfmt::skip]
mod methods;
mod values;

use std::ffi::{CStr, c_void};

use jni_sys::{jboolean, jclass};

use env::Env;

/// A static native method of the class `seafoam.Jni`.
struct Method {
    name: &'static CStr,
    signature: &'static CStr,
    function: *mut c_void,
}

/// Defines a native method for each row, and the list `METHODS`.
///
/// A row has the method's name and signature, its parameters, the variables in which the C function
/// stores results, and the call. Every method takes a `long[]` for those variables as its last
/// argument, and returns the result of the call as a `long`.
macro_rules! define_methods {
    ($($name:literal $signature:literal
        ($($parameter:ident: $type:ty),*) [$($stored:ident),*] => $call:expr;)*) => {
        pub(super) const METHODS: &[super::Method] = &[$({
            unsafe extern "system" fn method(
                _env: super::Env,
                _: jni_sys::jclass,
                $($parameter: <$type as super::values::Argument>::Java,)*
                _stored: jni_sys::jlongArray,
            ) -> jni_sys::jlong {
                // SAFETY: the virtual machine passes arguments of the types in the signature. The
                // class `C` passes only pointers that the library returned and has not freed.
                unsafe {
                    $(let Some($parameter) =
                        <$type as super::values::Argument>::receive(_env, $parameter)
                    else {
                        return 0; // Java throws the pending exception
                    };)*
                    $(let mut $stored = Default::default();)*
                    let result = super::values::Word::word($call);
                    _env.store(_stored, &[$(super::values::Word::word($stored)),*]);
                    result
                }
            }
            super::Method { name: $name, signature: $signature, function: method as *mut _ }
        }),*];
    };
}
use define_methods;

/// Binds the native methods of a class. A method that only one side has stays unbound, so a jar
/// works with a newer library. Returns false, and binds nothing, if the library could be unloaded.
#[unsafe(no_mangle)]
unsafe extern "system" fn Java_seafoam_Jni_register(env: Env, class: jclass) -> jboolean {
    // Java unloads a library with its class loader, but the engine's threads keep running.
    if !seafoam_os::keep_library_loaded() {
        return false;
    }
    for method in memory::METHODS.iter().chain(methods::METHODS) {
        // SAFETY: the virtual machine passes the class, and each function matches its signature.
        unsafe { env.register(class, method) };
    }
    true
}

/// Binds the native methods of a class `Jni` that was relocated to another package.
#[unsafe(no_mangle)]
unsafe extern "system" fn Java_seafoam_Anchor_register(
    env: Env,
    _: jclass,
    class: jclass,
) -> jboolean {
    // SAFETY: the class `Relocation` passes the class `Jni`.
    unsafe { Java_seafoam_Jni_register(env, class) }
}
