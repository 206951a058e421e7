// SPDX-License-Identifier: Apache-2.0
#ifndef SEAFOAM_HPP
#define SEAFOAM_HPP

/// @file
/// seafoam for C++17 and newer: cluster membership, messages between members, and leader election.
/// The library is header-only and uses the C API in seafoam.h. Link with -lseafoam. Start with
/// `seafoam::Cluster`.
///
/// Functions report errors by throwing `seafoam::Error`. Handles are move-only and release what
/// they own. Nodes and events are values that can be copied. Exceptions that leave a callback are
/// logged.

#include "seafoam/cluster.hpp"
#include "seafoam/invalidator.hpp"
#include "seafoam/process.hpp"

#endif
