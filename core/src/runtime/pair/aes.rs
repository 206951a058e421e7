//! Whether this processor has instructions for AES-GCM. Without them, ChaCha20-Poly1305 is faster.

#[cfg(target_arch = "x86_64")]
pub(super) fn has_instructions() -> bool {
    is_x86_feature_detected!("aes") && is_x86_feature_detected!("pclmulqdq")
}

/// On this architecture, the feature `aes` includes the multiplication that GCM needs.
#[cfg(all(target_arch = "aarch64", target_endian = "little"))]
pub(super) fn has_instructions() -> bool {
    std::arch::is_aarch64_feature_detected!("aes")
}

#[cfg(not(any(target_arch = "x86_64", all(target_arch = "aarch64", target_endian = "little"))))]
pub(super) const fn has_instructions() -> bool {
    false
}
