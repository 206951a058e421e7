//! The vector instructions of the processor, which are chosen at run time.

#[cfg(target_arch = "x86_64")]
use std::arch::x86_64::{_mm256_mul_epu32, _mm512_mul_epu32};

use fearless_simd::Level;
#[cfg(target_arch = "aarch64")]
use fearless_simd::Neon;
use fearless_simd::prelude::*;
#[cfg(target_arch = "x86_64")]
use fearless_simd::{Avx2, Avx512, kernel, u64x4, u64x8};

use super::chacha::ChaCha;
use super::poly1305::Poly1305;

/// Instructions that this processor has. All of them give the same results.
#[derive(Clone, Copy, Debug)]
pub(super) enum Instructions {
    Plain,
    #[cfg(target_arch = "x86_64")]
    Avx2(Avx2),
    #[cfg(target_arch = "x86_64")]
    Avx512(Avx512),
    #[cfg(target_arch = "aarch64")]
    Neon(Neon),
}

impl Instructions {
    /// Returns all that this processor has, the fastest last.
    pub(super) fn available() -> impl Iterator<Item = Self> {
        let level = Level::new();
        [
            Some(Self::Plain),
            #[cfg(target_arch = "x86_64")]
            level.as_avx2().map(Self::Avx2),
            #[cfg(target_arch = "x86_64")]
            level.as_avx512().map(Self::Avx512),
            #[cfg(all(target_arch = "aarch64", target_endian = "little"))]
            level.as_neon().map(Self::Neon),
        ]
        .into_iter()
        .flatten()
    }

    pub(super) fn fastest() -> Self {
        Self::available().last().unwrap_or(Self::Plain)
    }

    pub(super) fn apply_keystream(self, chacha: &ChaCha<'_>, text: &mut [u8]) {
        match self {
            Self::Plain => chacha.apply(text),
            #[cfg(target_arch = "x86_64")]
            Self::Avx2(simd) => apply_keystream(simd, chacha, text),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512(simd) => apply_keystream(simd, chacha, text),
            #[cfg(target_arch = "aarch64")]
            Self::Neon(simd) => apply_keystream(simd, chacha, text),
        }
    }

    pub(super) fn absorb(self, mac: &mut Poly1305, text: &[u8]) {
        match self {
            Self::Plain => mac.absorb(text),
            #[cfg(target_arch = "x86_64")]
            Self::Avx2(simd) => absorb(simd, product_avx2, mac, text),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512(simd) => absorb(simd, product_avx512, mac, text),
            // The compiler would multiply the two lanes of NEON one by one.
            #[cfg(target_arch = "aarch64")]
            Self::Neon(_) => mac.absorb(text),
        }
    }
}

fn apply_keystream<S: Simd>(simd: S, chacha: &ChaCha<'_>, text: &mut [u8]) {
    simd.vectorize(
        #[inline(always)]
        || chacha.apply_in_lanes(simd, text),
    );
}

#[cfg_attr(not(target_arch = "x86_64"), allow(dead_code))]
fn absorb<S: Simd>(
    simd: S,
    product: impl Fn(S, S::u64s, S::u64s) -> S::u64s + Copy,
    mac: &mut Poly1305,
    text: &[u8],
) {
    simd.vectorize(
        #[inline(always)]
        || {
            mac.absorb_in_lanes(
                simd,
                #[inline(always)]
                |a, b| product(simd, a, b),
                text,
            );
        },
    );
}

// The products of the low 32 bits of each lane.

#[cfg(target_arch = "x86_64")]
kernel!(
    #[inline(always)]
    fn product_avx2(simd: Avx2, a: u64x4<Avx2>, b: u64x4<Avx2>) -> u64x4<Avx2> {
        _mm256_mul_epu32(a.into(), b.into()).simd_into(simd)
    }
);

#[cfg(target_arch = "x86_64")]
kernel!(
    #[inline(always)]
    fn product_avx512(simd: Avx512, a: u64x8<Avx512>, b: u64x8<Avx512>) -> u64x8<Avx512> {
        _mm512_mul_epu32(a.into(), b.into()).simd_into(simd)
    }
);
