# Three members that are lighthouses too, so that they can have a leader. docs/deploy.md says why each
# line is there.

# snippet
apiVersion: v1
kind: Service
metadata:
  name: shop-members
spec:
  clusterIP: None # headless: DNS gives the addresses of the pods
  publishNotReadyAddresses: true # they must find each other before they are ready
  selector:
    app: shop
  ports:
    - { name: members-udp, protocol: UDP, port: 9999 }
    - { name: members-tcp, protocol: TCP, port: 9999 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop-members
  replicas: 3
  podManagementPolicy: Parallel # the first one is not ready before there is a second one
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false # no SEAFOAM_... variables for a service that has this name
      containers:
        - name: shop
          image: shop
          ports:
            - { name: http, containerPort: 8000 }
            - { name: members-udp, protocol: UDP, containerPort: 9999 }
            - { name: members-tcp, protocol: TCP, containerPort: 9999 }
          env:
            - name: SEAFOAM_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: SEAFOAM_LISTEN_IP # IPv4 or IPv6, as the cluster has it
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: SEAFOAM_MULTICAST_ENABLED, value: "false" }
            - name: SEAFOAM_LIGHTHOUSES
              value: >-
                shop-0=shop-0.shop-members:9999,shop-1=shop-1.shop-members:9999,shop-2=shop-2.shop-members:9999
            - { name: SEAFOAM_KEYS_FILE, value: /run/seafoam/keys }
            - { name: SEAFOAM_STATE_DIR, value: /var/lib/seafoam/state }
          readinessProbe: # 503 while it is alone
            httpGet: { path: /health, port: http }
            periodSeconds: 2
          livenessProbe: # answers whatever the others do
            httpGet: { path: /members, port: http }
          volumeMounts:
            - { name: keys, mountPath: /run/seafoam, readOnly: true }
            - { name: state, mountPath: /var/lib/seafoam }
      volumes:
        - name: keys
          secret:
            secretName: shop-keys
            defaultMode: 0400
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Mi
# end
