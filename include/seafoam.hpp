// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_HPP
#define SEAFOAM_HPP

/// @file
/// seafoam for C++23 and newer: cluster membership, messages between members, and leader election.
/// The library is header-only and uses the C API in seafoam.h. Link with -lseafoam. Start with
/// `seafoam::Cluster`.
///
/// Functions report errors by throwing `seafoam::Error`. Handles are move-only and release what
/// they own. Nodes and events are values that can be copied. Exceptions that leave a callback are
/// logged.

// MSVC reports its standard only in the second macro.
#if __cplusplus <= 202002L && !(defined(_MSVC_LANG) && _MSVC_LANG > 202002L)
#error "seafoam.hpp needs C++23: compile with -std=c++23. Older C++ can include seafoam.h."
#endif

// Qt defines `forever` as a macro, and Windows defines `min` and `max`.
#pragma push_macro("forever")
#pragma push_macro("min")
#pragma push_macro("max")
#undef forever
#undef min
#undef max

#include "seafoam/cluster.hpp"
#include "seafoam/invalidator.hpp"
#include "seafoam/process.hpp"

#pragma pop_macro("max")
#pragma pop_macro("min")
#pragma pop_macro("forever")

#endif
