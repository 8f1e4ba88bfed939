# Recorded from Talos v1.11.6 by real-api.test.ts.
machine:
  os:admin:
    hostname: guest
    version:
      tag: v1.11.6
      minor: 11
      patch: 6
    platform: metal
    secureBoot: false
    extensions: []
    schematic: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
    stage: running
    isReady: true
    isEtcdHealthy: true
  os:operator:
    hostname: guest
    version:
      tag: v1.11.6
      minor: 11
      patch: 6
    platform: metal
    secureBoot: false
    extensions: []
    schematic: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
    stage: running
    isReady: true
    isEtcdHealthy: true
  os:reader:
    hostname: guest
    version:
      tag: v1.11.6
      minor: 11
      patch: 6
    platform: metal
    secureBoot: false
    extensions: []
    schematic: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
    stage: running
    isReady: true
    isEtcdHealthy: true
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
boot ID length:
  os:admin: 36
  os:operator: "PERMISSION_DENIED: not authorized"
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
agent:
  os:admin: false
  os:operator: false
  os:reader: false
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
missing file:
  os:admin: "NOT_FOUND: stat /var/missing: no such file or directory"
  os:operator: "PERMISSION_DENIED: not authorized"
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
resource type of 1.14:
  os:admin: 'UNIMPLEMENTED: resource type "BootIDs.runtime.talos.dev" is not supported'
  os:operator: 'UNIMPLEMENTED: resource type "BootIDs.runtime.talos.dev" is not supported'
  os:reader: 'UNIMPLEMENTED: resource type "BootIDs.runtime.talos.dev" is not supported'
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
etcd members:
  os:admin:
    messages:
      - members:
          - hostname: guest
            peerUrls:
              - https://10.0.2.15:2380
            isLearner: false
  os:operator:
    messages:
      - members:
          - hostname: guest
            peerUrls:
              - https://10.0.2.15:2380
            isLearner: false
  os:reader:
    messages:
      - members:
          - hostname: guest
            peerUrls:
              - https://10.0.2.15:2380
            isLearner: false
  os:etcd:backup:
    messages:
      - members:
          - hostname: guest
            peerUrls:
              - https://10.0.2.15:2380
            isLearner: false
dry run of the configuration:
  os:admin:
    isStaged: false
  os:operator: "PERMISSION_DENIED: not authorized"
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
pull:
  os:admin: {}
  os:operator: {}
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
pull of a missing image:
  os:admin: >-
    NOT_FOUND: error pulling image: 1 error(s) occurred:
    	failed to pull image "registry.test/missing:v1.11.7": failed to resolve reference "registry.test/missing:v1.11.7": registry.test/missing:v1.11.7: not found
  os:operator: >-
    NOT_FOUND: error pulling image: 1 error(s) occurred:
    	failed to pull image "registry.test/missing:v1.11.7": failed to resolve reference "registry.test/missing:v1.11.7": registry.test/missing:v1.11.7: not found
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
upgrade to a missing image:
  os:admin: >-
    UNKNOWN: error validating installer image "registry.test/missing:v1.11.7": 1
    error(s) occurred:
    	failed to pull image "registry.test/missing:v1.11.7": failed to resolve reference "registry.test/missing:v1.11.7": registry.test/missing:v1.11.7: not found
  os:operator: "PERMISSION_DENIED: not authorized"
  os:reader: "PERMISSION_DENIED: not authorized"
  os:etcd:backup: "PERMISSION_DENIED: not authorized"
