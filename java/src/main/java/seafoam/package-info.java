/**
 * Cluster membership, messages between members, and leader election. {@link seafoam.Seafoam} starts
 * a {@link seafoam.Cluster}.
 *
 * <p>These rules apply to the whole package:
 *
 * <ul>
 *   <li>A call that fails throws a {@link seafoam.SeafoamException}, and has changed nothing unless
 *       it documents otherwise. After a cluster was closed, its calls fail with {@code CLOSED}.
 *   <li>No argument and no result is null.
 *   <li>A node argument is a name or an address. A text payload is sent as UTF-8.
 *   <li>A call that waits parks its thread, so a virtual thread releases its carrier. An interrupt
 *       ends the wait, but does not take back what was sent.
 *   <li>A method that ends in {@code Async} returns a future, which another thread completes,
 *       usually a virtual one. Cancelling the future ends the wait as an interrupt does.
 *   <li>Objects can be used from several threads, except {@link seafoam.Config} and {@link
 *       seafoam.Handlers}.
 * </ul>
 */
package seafoam;
