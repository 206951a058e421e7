/**
 * The Spring Boot starter. It provides a {@link seafoam.Cluster} bean from the properties {@code
 * seafoam.*}, with a health indicator and meters. Declare a {@link
 * seafoam.spring.ClusterCacheManager} or a {@link seafoam.spring.LeaderInitiator} to use those.
 */
package seafoam.spring;
