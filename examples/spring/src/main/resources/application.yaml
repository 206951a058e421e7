spring:
  application:
    name: shop # also the name of the cluster
  cache.caffeine.spec: maximumSize=10000,expireAfterWrite=10m
seafoam:
  invalidate-caches: true
  listen-port: 9999-10010 # the first free one, so that several replicas fit on one machine
management:
  endpoint.health.show-details: always
  endpoints.web.exposure.include: health, metrics
