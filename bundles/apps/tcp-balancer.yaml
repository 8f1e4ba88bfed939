# HAProxy in front of web servers, without a look into what it passes on.
kind: TCPBalancer
plural: tcpbalancers
prefix: tcp-balancer-
description: A TCP load balancer for HTTP and HTTPS with TLS passthrough.
testStatus: Tested

spec:
  replicas:
    { type: integer, minimum: 1, maximum: 16, default: 2, description: Number of HAProxy replicas. }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.nano }
  external: { is: external }
  vmAccess: { is: vmAccess }
  httpAndHttps:
    description: Backend settings.
    properties:
      mode:
        {
          type: string,
          enum: [tcp, tcp-with-proxy],
          default: tcp,
          description: Whether to send client addresses to the backends with the PROXY protocol.,
        }
      targetPorts:
        description: Backend ports.
        properties:
          http:
            {
              type: integer,
              minimum: 1,
              maximum: 65535,
              default: 80,
              description: Backend HTTP port.,
            }
          https:
            {
              type: integer,
              minimum: 1,
              maximum: 65535,
              default: 443,
              description: Backend HTTPS port.,
            }
      endpoints:
        description: Host names or IP addresses of the backends.
        maxItems: 100
        x-kubernetes-list-type: set
        items: { type: string, maxLength: 253, pattern: "^[A-Za-z0-9.:-]+$" }
  whitelistHTTP:
    {
      type: boolean,
      default: false,
      description: Accept connections only from the networks in whitelist.,
    }
  whitelist:
    description: Allowed client networks such as 192.0.2.0/24.
    maxItems: 100
    items:
      type: string
      maxLength: 49
      pattern: "^[0-9A-Fa-f.:/]+$"
      # HAProxy also takes a dotted netmask.
      x-kubernetes-validations:
        - rule: isIP(self) || isCIDR(self) || self.matches('^[0-9.]+/255([.][0-9]+){3}$')
          message: must be an IP address or a CIDR
rules:
  - rule: "!self.whitelistHTTP || self.whitelist.size() > 0"
    message: with whitelistHTTP and an empty whitelist nobody could connect

values:
  clusterDomain: ${platform.?clusterDomain.orValue("cluster.local")}
  proxy: '${spec.httpAndHttps.mode == "tcp-with-proxy" ? "send-proxy-v2" : ""}'
  # One line for each network: HAProxy reads at most 64 words in a line.
  guard: >-
    ${spec.whitelistHTTP
    ? spec.whitelist.map(one, "acl allowed src " + word(one) + "\n  ").join()
    + "tcp-request connection reject unless allowed"
    : ""}
  servers: >-
    ${spec.httpAndHttps.endpoints.map(one,
    "server " + word(one) + " " + fqdn(word(one), tenant, clusterDomain))}
  config: |
    global
      log stdout format raw daemon
    resolvers cluster
      parse-resolv-conf
    defaults
      mode tcp
      log global
      option tcplog
      option dontlognull
      timeout connect 5s
      timeout client 1h
      timeout server 1h
      # A name that is unknown today must not keep the others from being served.
      default-server check resolvers cluster resolve-prefer ipv4 init-addr last,libc,none ${proxy}
    frontend health
      mode http
      no log
      timeout client 10s
      bind :8404
      http-request use-service prometheus-exporter if { path /metrics }
      http-request return status 200
    frontend http
      bind :8080
      ${guard}
      default_backend http
    backend http
      balance leastconn
      ${servers.map(one, one + ":" + string(spec.httpAndHttps.targetPorts.http)).join("\n  ")}
    frontend https
      bind :8443
      ${guard}
      default_backend https
    backend https
      balance leastconn
      ${servers.map(one, one + ":" + string(spec.httpAndHttps.targetPorts.https)).join("\n  ")}

objects:
  config:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "${name}-haproxy" }
    data: { haproxy.cfg: "${config}" }

  balancers:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-haproxy" }
    spec:
      replicas: ${spec.replicas}
      selector: { matchLabels: "${labels}" }
      template:
        metadata: { labels: "${labels}", annotations: { checksum/config: "${sha256(config)}" } }
        spec:
          automountServiceAccountToken: false
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${labels}" }
          containers:
            - name: haproxy
              image: docker.io/library/haproxy:3.2-alpine
              terminationMessagePolicy: FallbackToLogsOnError
              ports:
                - { name: http, containerPort: 8080 }
                - { name: https, containerPort: 8443 }
                - { name: health, containerPort: 8404 }
              readinessProbe: { httpGet: { path: /, port: health } }
              resources: ${sizing(spec.resources, spec.resourcesPreset)}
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
      selector: ${labels}
      ports:
        - { name: http, port: 80, targetPort: http }
        - { name: https, port: 443, targetPort: https }

  spare:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}-haproxy" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${labels}" } }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${labels}" }, podMetricsEndpoints: [{ port: health }] }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec:
        selector: ${labels}
        ports:
          [
            { name: http, port: 80, targetPort: http },
            { name: https, port: 443, targetPort: https },
          ]

ready: live.balancers.status.readyReplicas == spec.replicas
progress: >-
  ${live.?balancers.?status.?readyReplicas.orValue(0)} of ${spec.replicas} balancers are ready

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

show:
  services:
    - ${name}-haproxy
    - $if spec.?vmAccess.orValue(false): ${name}-vms

data: { stateless: true }

example:
  replicas: 3
  resourcesPreset: t1.small
  external: true
  httpAndHttps:
    mode: tcp-with-proxy
    targetPorts: { http: 8080, https: 8443 }
    endpoints: [192.0.2.11, web.example.org]
  whitelistHTTP: true
  whitelist: [198.51.100.0/24, "2001:db8::/32"]
