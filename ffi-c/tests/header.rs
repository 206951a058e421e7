//! Makes include/seafoam.h and flat.h from the sources and the engine's tables, and compares them
//! with the committed ones. `BLESS=1 cargo test -p seafoam-ffi --test header` rewrites them.

// The helpers of a test may panic like the test itself.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod support;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use seafoam_core::{CONFIG_KEYS, DATACENTER_NONE, PING_NO_DATA, PING_TIMED_OUT, VERSION};
use support::{WORDS, header_path, manifest};

fn words() -> String {
    let manifest = manifest();
    let mut text = String::new();
    for word in WORDS {
        let (doc, namer, c_type, prefix) = (word.doc, word.namer, word.c_type, word.prefix);
        write!(
            text,
            "/**\n * {doc} Later versions may add values.\n * `{namer}` returns the name.\n */\n\
             typedef int32_t {c_type};\nenum {{\n"
        )
        .unwrap();
        if word.table == "error_codes" {
            text.push_str("  /** The call succeeded. */\n  SEAFOAM_OK = 0,\n");
        }
        for row in manifest[word.table].as_array().unwrap() {
            let (name, doc) = (row["name"].as_str().unwrap(), row["doc"].as_str().unwrap());
            let (name, number) = (name.to_uppercase(), &row["number"]);
            writeln!(text, "  /** {doc} */\n  {prefix}{name} = {number},").unwrap();
        }
        text.push_str("};\n\n");
    }
    text
}

fn limits() -> String {
    let mut text =
        String::from("/* Limits. A name without a unit, such as BYTES, is a number of items. */\n");
    for (name, value) in manifest()["limits"].as_object().unwrap() {
        let name = name.to_uppercase();
        let number = value.as_u64().unwrap();
        let literal = match i32::try_from(number) {
            Ok(small) => small.to_string(),
            Err(_) => format!("INT64_C({number})"),
        };
        writeln!(text, "#define SEAFOAM_LIMIT_{name} {literal}").unwrap();
    }
    text + "\n"
}

fn version() -> String {
    let parts: Vec<u32> = VERSION.split('.').map(|part| part.parse().unwrap()).collect();
    let [major, minor, patch] = parts[..] else {
        panic!("the version is not of three numbers: {VERSION}");
    };
    format!(
        "/** Version of this header. `seafoam_version` returns the version of the library. */\n\
         #define SEAFOAM_VERSION \"{VERSION}\"\n\
         #define SEAFOAM_VERSION_MAJOR {major}\n\
         #define SEAFOAM_VERSION_MINOR {minor}\n\
         #define SEAFOAM_VERSION_PATCH {patch}\n\
         /** A number that rises with the version: major * 1000000 + minor * 1000 + patch. */\n\
         #define SEAFOAM_VERSION_NUMBER {}\n\n",
        major * 1_000_000 + minor * 1000 + patch
    )
}

fn numbers() -> String {
    format!(
        "/** `seafoam_node_ping_millis` before the first ping. */\n\
         #define SEAFOAM_PING_NO_DATA ({PING_NO_DATA:.1})\n\
         /** `seafoam_node_ping_millis` if the last ping timed out. */\n\
         #define SEAFOAM_PING_TIMED_OUT ({PING_TIMED_OUT:.1})\n\
         /** `seafoam_node_datacenter` of a node without a datacenter. */\n\
         #define SEAFOAM_DATACENTER_NONE {DATACENTER_NONE}\n\
         /** Bit of an event kind in a set of kinds. Combine bits with `|`. */\n\
         #define SEAFOAM_EVENT_BIT(kind) (UINT32_C(1) << (kind))\n\n"
    )
}

fn keys() -> String {
    let mut text = String::new();
    for key in CONFIG_KEYS {
        let (name, upper) = (key.name, key.name.to_uppercase());
        let live =
            if key.live { "can be changed while the cluster runs" } else { "fixed at start" };
        writeln!(
            text,
            "/**\n * {}\n * Takes {}; {live}.\n */\n\
             #define SEAFOAM_KEY_{upper} \"{name}\"\n\
             #define SEAFOAM_ENV_{upper} \"{}\"\n\
             #define SEAFOAM_DEFAULT_{upper} \"{}\"\n",
            key.doc, key.accepts, key.environment, key.default
        )
        .unwrap();
    }
    text
}

const INTRODUCTION: &str = "\
/**
 * @file
 * seafoam: cluster membership, messages between members, and leader election. Link with -lseafoam.
 *
 * Usage: create a `seafoam_config`, start a node with `seafoam_cluster_start`, and wait for other
 * members with `seafoam_cluster_ready`. Read events from a subscription (`seafoam_cluster_events`),
 * or install callbacks such as `seafoam_cluster_on_status`. At the end, call
 * `seafoam_cluster_leave` and `seafoam_cluster_free`.
 *
 * Results: a function that can fail returns a `seafoam_code`, which is 0 (`SEAFOAM_OK`) on success.
 * Its last argument `error` can be NULL. Otherwise, every call sets `*error`: to NULL, or to an
 * error with a message, which the caller frees with `seafoam_error_free`. Other results are stored
 * through pointers. If the call fails, they are NULL, 0, false or -1.
 *
 * Arguments: a function returns `SEAFOAM_INVALID_CONFIG`, with a message that names the argument,
 * if a handle is NULL, if the pointer for a result is NULL and not marked as optional, if a string
 * is not UTF-8, or if a number is out of range. Functions that end in `_free` accept NULL. Do not
 * use a handle after it was freed.
 *
 * Ownership: the caller owns the handles and strings that a function stores through a pointer to a
 * non-const pointer, and must free them. Results that are `const` are borrowed and must not be
 * freed. The documentation of each function states how long they are valid.
 *
 * Threads: every function can be called from any thread and from callbacks, unless its
 * documentation states otherwise. No function unwinds the stack or aborts the process. After an
 * internal defect, a function returns `SEAFOAM_INTERNAL`. Callbacks must return normally: an
 * exception or longjmp must not leave them.
 *
 * Waiting: a function that waits for other members blocks its thread. Its form with the suffix
 * `_async` returns a `seafoam_call` instead, for event loops and for cancellation.
 *
 * Fork: in a forked child process, every function returns `SEAFOAM_FORKED` for the handles of the
 * parent. Start a new cluster there.
 */
";

const FOLDER: &str = env!("CARGO_MANIFEST_DIR");

fn config() -> cbindgen::Config {
    let mut config = cbindgen::Config::from_file(Path::new(FOLDER).join("cbindgen.toml")).unwrap();
    config.header = Some(
        "/* SPDX-License-Identifier: Apache-2.0 */\n\
         /* Made by `BLESS=1 cargo test -p seafoam-ffi --test header`; not to be edited. */"
            .to_owned(),
    );
    config
}

fn public_header() -> String {
    let mut config = config();
    config.after_includes = Some(format!(
        "\n{INTRODUCTION}\n{}{}{}{}{}",
        version(),
        words(),
        numbers(),
        limits(),
        keys()
    ));
    let exports = concat!(env!("OUT_DIR"), "/exports.rs");
    text_of(cbindgen::Builder::new().with_crate(FOLDER).with_src(exports).with_config(config))
}

/// The generators of Go and Java read it, so that they need not compile the library.
fn flat_header() -> String {
    let exports = concat!(env!("OUT_DIR"), "/flat_exports.rs");
    let source = std::fs::read_to_string(exports).unwrap();
    let handles: BTreeSet<_> = (source.lines())
        .filter_map(|line| line.strip_suffix(',')?.rsplit(' ').next())
        .filter(|kind| kind.starts_with("seafoam_flat_"))
        .collect();
    let mut start = String::from(
        "\n/* The functions that only the bindings call. They are not part of the ABI, and\n \
         * src/flat_*.rs documents them. */\n",
    );
    for handle in handles {
        write!(start, "\ntypedef struct {handle} {handle};").unwrap();
    }
    let mut config = config();
    config.include_guard = Some("SEAFOAM_FLAT_H".to_owned());
    (config.sys_includes, config.includes) = (Vec::new(), vec!["seafoam.h".to_owned()]);
    (config.documentation, config.cpp_compat) = (false, false);
    config.after_includes = Some(start);
    text_of(cbindgen::Builder::new().with_src(exports).with_config(config))
}

fn text_of(header: cbindgen::Builder) -> String {
    let bindings = header.generate().expect("the sources make a header");
    let mut bytes = Vec::new();
    bindings.write(&mut bytes);
    let text = String::from_utf8(bytes).unwrap();
    // The generator leaves blanks at line ends in empty comment lines.
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    lines.join("\n") + "\n"
}

#[test]
fn header_is_current() {
    assert_current(&header_path(), &public_header());
}

#[test]
fn flat_header_is_current() {
    assert_current(&Path::new(FOLDER).join("flat.h"), &flat_header());
}

fn assert_current(path: &Path, fresh: &str) {
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(path, fresh).unwrap();
    }
    let committed = std::fs::read_to_string(path).unwrap_or_default();
    let different = fresh.lines().zip(committed.lines()).position(|(a, b)| a != b);
    let place = different.map_or("its end".to_owned(), |line| format!("line {}", line + 1));
    assert!(
        fresh == committed,
        "{} differs from the sources at {place}; make it anew with BLESS=1",
        path.display()
    );
}
