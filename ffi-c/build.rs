//! Generates the exported functions, and gives the shared library the name under which programs look
//! for it at run time. The name contains the version of the ABI.

mod generator;

use std::io;
use std::path::Path;

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=src");
    let out = std::env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    generator::write(Path::new("src"), Path::new(&out))?;

    let target = std::env::var("CARGO_CFG_TARGET_OS").unwrap_or_default();
    match target.as_str() {
        "linux" => println!("cargo:rustc-cdylib-link-arg=-Wl,-soname,libseafoam.so.0"),
        // Without an install name, programs would look in the folder where the library was built.
        "macos" => {
            println!("cargo:rustc-cdylib-link-arg=-Wl,-install_name,@rpath/libseafoam.0.dylib");
        }
        _ => {}
    }
    Ok(())
}
