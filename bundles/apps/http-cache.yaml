# Nginx servers that each cache a share of all pages; HAProxy knows which has what.
kind: HTTPCache
plural: httpcaches
prefix: http-cache-
description: A caching HTTP reverse proxy.
testStatus: Tested

spec:
  size: { is: size, default: 10Gi, description: Volume size per cache replica. }
  storageClass: { is: storageClass }
  external: { is: external }
  vmAccess: { is: vmAccess }
  endpoints:
    description: Backend web servers as host:port, such as 192.0.2.1:80.
    maxItems: 100
    x-kubernetes-list-type: set
    items: { type: string, maxLength: 260, pattern: '^[A-Za-z0-9.:\[\]-]+:[0-9]{1,5}$' }
  haproxy:
    description: HAProxy load balancer in front of the caches.
    properties:
      replicas:
        {
          type: integer,
          minimum: 1,
          maximum: 16,
          default: 2,
          description: Number of HAProxy replicas.,
        }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.nano }
  nginx:
    description: nginx cache settings.
    properties:
      replicas:
        {
          type: integer,
          minimum: 1,
          maximum: 16,
          default: 2,
          description: Number of nginx replicas.,
        }
      resources: { is: resources }
      resourcesPreset: { is: preset, default: t1.nano }

values:
  clusterDomain: ${platform.?clusterDomain.orValue("cluster.local")}
  balancers:
    $for key, value in labels:
      ${key}: ${value}
    app.kubernetes.io/component: balancer
  caches:
    $for key, value in labels:
      ${key}: ${value}
    app.kubernetes.io/component: cache
  each:
    - $for at in range(spec.nginx.replicas):
        $for key, value in caches:
          ${key}: ${value}
        cache: ${string(at)}
  domain: ${tenant}.svc.${clusterDomain}
  # HAProxy allows no brackets in the name of a server.
  servers:
    - $for one in spec.endpoints: >-
        server ${word(one).split("[").join().split("]").join()}
        ${fqdn(one.substring(0, one.lastIndexOf(":")), tenant, clusterDomain)
        + one.substring(one.lastIndexOf(":"))}
  # Nginx counts what it keeps now and then, so the disk has to be larger.
  cacheMegabytes: ${bytesOf(spec.size) * 8 / 10 / 1000000}
  cacheConfig: |
    proxy_cache_path /cache/pages levels=1:2 keys_zone=pages:16m
      max_size=${cacheMegabytes}m inactive=30d use_temp_path=off;
    upstream servers {
      server ${name}-servers.${domain};
      keepalive 32;
    }
    server {
      listen 8081;
      access_log off;
      return 200;
    }
    server {
      listen 8080;
      client_max_body_size 0;
      location / {
        proxy_pass http://servers;
        proxy_http_version 1.1;
        proxy_set_header Connection "";
        proxy_set_header Host $http_host;
        proxy_set_header X-Forwarded-For $http_x_forwarded_for;
        proxy_cache pages;
        proxy_cache_key $http_host$request_uri;
        proxy_cache_lock on;
        proxy_cache_revalidate on;
        proxy_cache_background_update on;
        proxy_cache_use_stale error timeout updating http_500 http_502 http_503 http_504;
        add_header X-Cache-Status $upstream_cache_status always;
      }
    }
  balancerConfig: |
    global
      log stdout format raw daemon
    resolvers cluster
      parse-resolv-conf
    defaults
      mode http
      log global
      option httplog
      option dontlognull
      timeout connect 5s
      timeout client 60s
      timeout server 60s
      timeout http-request 10s
      default-server check resolvers cluster resolve-prefer ipv4 init-addr last,libc,none
    frontend health
      no log
      bind :8404
      http-request use-service prometheus-exporter if { path /metrics }
      http-request return status 200
    frontend http
      bind :8080
      option forwardfor
      use_backend servers if { nbsrv(caches) eq 0 }
      default_backend caches
    backend caches
      balance uri whole
      hash-type consistent
      option redispatch
      ${range(spec.nginx.replicas).map(at, "server cache-" + string(at) + " " + name
      + "-nginx-cache-" + string(at) + "." + domain + ":80").join("\n  ")}
    # The caches ask here, so that they need not know which server is alive.
    frontend servers
      bind :8082
      default_backend servers
    backend servers
      balance leastconn
      option redispatch
      ${servers.join("\n  ")}

objects:
  balancerConfig:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-haproxy" }
    data: { haproxy.cfg: "${balancerConfig}" }

  balancers:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-haproxy" }
    spec:
      replicas: ${spec.haproxy.replicas}
      selector: { matchLabels: "${balancers}" }
      template:
        metadata:
          labels: ${balancers}
          annotations: { checksum/config: "${sha256(balancerConfig)}" }
        spec:
          automountServiceAccountToken: false
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${balancers}" }
          containers:
            - name: haproxy
              image: docker.io/library/haproxy:3.2-alpine
              terminationMessagePolicy: FallbackToLogsOnError
              ports:
                - { name: http, containerPort: 8080 }
                - { name: servers, containerPort: 8082 }
                - { name: health, containerPort: 8404 }
              readinessProbe: { httpGet: { path: /, port: health } }
              resources: ${sizing(spec.haproxy.resources, spec.haproxy.resourcesPreset)}
              securityContext:
                {
                  allowPrivilegeEscalation: false,
                  readOnlyRootFilesystem: true,
                  runAsNonRoot: true,
                  runAsUser: 99,
                  capabilities: { drop: [ALL] },
                }
              volumeMounts: [{ name: config, mountPath: /usr/local/etc/haproxy, readOnly: true }]
          volumes: [{ name: config, configMap: { name: "${name}-haproxy" } }]

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-haproxy" }
    spec:
      $if spec.external:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
      selector: ${balancers}
      ports: [{ name: http, port: 80, targetPort: http }]

  servers:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-servers" }
    spec:
      selector: ${balancers}
      ports: [{ name: http, port: 80, targetPort: servers }]

  spareBalancer:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}-haproxy" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${balancers}" } }

  cacheConfig:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-nginx-cache" }
    data: { default.conf: "${cacheConfig}" }

  # Each has a volume of its own that can grow, which those of a StatefulSet cannot.
  $for at in range(spec.nginx.replicas):
    volume-${at}:
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: "${name}-nginx-cache-${at}" }
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: ${given(spec.storageClass)}
        resources: { requests: { storage: "${spec.size}" } }

    cache-${at}:
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: "${name}-nginx-cache-${at}" }
      spec:
        replicas: 1
        strategy: { type: Recreate }
        selector: { matchLabels: "${each[at]}" }
        template:
          metadata:
            labels: ${each[at]}
            annotations: { checksum/config: "${sha256(cacheConfig)}" }
          spec:
            automountServiceAccountToken: false
            securityContext: { runAsNonRoot: true, runAsUser: 101, fsGroup: 101 }
            topologySpreadConstraints:
              - maxSkew: 1
                topologyKey: kubernetes.io/hostname
                whenUnsatisfiable: ScheduleAnyway
                labelSelector: { matchLabels: "${caches}" }
            containers:
              - name: nginx
                image: docker.io/nginxinc/nginx-unprivileged:1.28-alpine
                terminationMessagePolicy: FallbackToLogsOnError
                ports:
                  - { name: http, containerPort: 8080 }
                  - { name: health, containerPort: 8081 }
                readinessProbe: { httpGet: { path: /, port: health } }
                resources: ${sizing(spec.nginx.resources, spec.nginx.resourcesPreset)}
                securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
                volumeMounts:
                  - { name: config, mountPath: /etc/nginx/conf.d, readOnly: true }
                  - { name: pages, mountPath: /cache }
            volumes:
              - { name: config, configMap: { name: "${name}-nginx-cache" } }
              - name: pages
                persistentVolumeClaim: { claimName: "${name}-nginx-cache-${at}" }

    cacheService-${at}:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-nginx-cache-${at}" }
      spec:
        selector: ${each[at]}
        ports: [{ name: http, port: 80, targetPort: http }]

  spareCache:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}-nginx-cache" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${caches}" } }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${balancers}" }, podMetricsEndpoints: [{ port: health }] }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: ${balancers}
        ports: [{ name: http, port: 80, targetPort: http }]

ready: >-
  live.balancers.status.readyReplicas == spec.haproxy.replicas &&
  range(spec.nginx.replicas).all(at, live["cache-" + string(at)].status.readyReplicas == 1)
progress: >-
  ${range(spec.nginx.replicas).filter(at,
  live[?"cache-" + string(at)].?status.?readyReplicas.orValue(0) == 1).size()}
  of ${spec.nginx.replicas} caches are ready

monitoring:
  job: ${tenant}/${name}
  alerts:
    NoBackend:
      expr: haproxy_backend_active_servers{$app} == 0
      summary: no server of a backend passes its health check
      severity: critical
    EndpointDown:
      expr: haproxy_server_status{$app,state="UP"} == 0
      summary: an endpoint fails its health check
  panels:
    Sessions:
      expr: sum by (proxy) (haproxy_backend_current_sessions{$app})
    Traffic to clients:
      expr: sum by (proxy) (rate(haproxy_frontend_bytes_out_total{$app}[5m]))
      unit: Bps
    Healthy endpoints:
      expr: min by (proxy) (haproxy_backend_active_servers{$app})
    Responses:
      expr: sum by (proxy, code) (rate(haproxy_backend_http_responses_total{$app}[5m]))
      unit: reqps

show:
  storage: ${spec.nginx.replicas} × ${spec.size}
  services:
    - ${name}-haproxy
    - $if spec.?vmAccess.orValue(false): ${name}-vms

data: { stateless: true }

example:
  size: 50Gi
  external: true
  endpoints: ["192.0.2.11:80", "web.example.org:8080"]
  haproxy: { replicas: 3, resources: { cpu: 2, memory: 512Mi } }
  nginx: { replicas: 3, resourcesPreset: t1.small }
