//! Switches that break one rule each, for the model checker.
//!
//! The model checker must find the consequence of each broken rule. This proves that it would
//! notice such a defect. Only a build with the feature `model` can set the switches. In every other
//! build they are constants, which the compiler removes.

macro_rules! flaws {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// The rules that are broken. By default, and in every build without the feature `model`,
        /// none is.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
        pub struct Flaws {
            $($(#[$doc])* #[cfg(feature = "model")] pub $name: bool,)*
        }

        impl Flaws {
            $(
                $(#[$doc])*
                #[cfg(feature = "model")]
                pub(super) const fn $name(self) -> bool { self.$name }
                $(#[$doc])*
                #[cfg(not(feature = "model"))]
                pub(super) const fn $name(self) -> bool { false }
            )*
        }
    };
}

flaws! {
    /// The lease starts with the last Accepted message instead of with Prepare.
    lease_from_accepted,
    /// An Accept replaces a live record of another owner.
    accept_replaces_foreign,
    /// A voter gives a promise although it has a live record of another owner.
    prepare_ignores_foreign,
    /// A release clears every record of its owner.
    release_by_owner,
    /// Promises are counted by message, not by voter.
    promises_by_message,
    /// Accepted messages are counted by message, not by voter.
    accepted_by_message,
    /// The highest term is granted again to any owner.
    equal_term_of_any_owner,
    /// An Accept is granted without regard to the highest term.
    accept_ignores_term,
    /// An Accept is granted without regard to the promised ballot.
    accept_ignores_promise,
    /// A renewal counts although the lease expired meanwhile.
    renewal_after_expiry,
    /// A renewal keeps its term regardless of what the voters report.
    renewal_keeps_term,
    /// A renewal counts only records of exactly the ballot that it renews.
    renewal_of_exact_ballot,
    /// A voter sends Accepted before the term is on disk.
    accepted_before_write,
    /// A voter that lost its disk takes the owner of the highest term from one report.
    owner_of_one_report,
}
