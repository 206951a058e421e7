/**
 * Cluster membership, messages between members, and leader election.
 *
 * <p>The module calls a native library. Run programs with {@code --enable-native-access=seafoam},
 * or with {@code --enable-native-access=ALL-UNNAMED} if it is on the class path.
 */
module seafoam {
  exports seafoam;
}
