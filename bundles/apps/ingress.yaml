# The ingress controller of a tenant and its descendants: Traefik, or ingress-nginx in older apps.
kind: Ingress
plural: ingresses
prefix: ""
description: An ingress controller for the tenant's apps.
testStatus: Tested

spec:
  controller:
    type: string
    enum: [traefik, nginx]
    description: >-
      Traefik or the retired ingress-nginx. If omitted, a new app gets Traefik and an existing app
      keeps its controller.
  replicas: { type: integer, minimum: 1, maximum: 32, default: 2, description: Number of replicas. }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.micro }
  whitelist:
    description: Allowed client networks, such as 192.0.2.0/24; empty allows all.
    maxItems: 200
    items:
      type: string
      maxLength: 49
      pattern: "^[0-9A-Fa-f.:/]+$"
      # nginx would refuse the whole configuration, and keep admitting every client.
      x-kubernetes-validations:
        - { rule: isIP(self) || isCIDR(self), message: must be an IP address or a CIDR }
  externalIPs:
    description: External IPs to listen on, from those that the platform allows.
    maxItems: 16
    items: { type: string, maxLength: 45, pattern: "^[0-9A-Fa-f.:]+$" }
  cloudflareProxy:
    type: boolean
    default: false
    description: Trust the client addresses that Cloudflare's proxy reports.
  clouflareProxy:
    { type: boolean, default: false, description: Deprecated name of cloudflareProxy. }
  proxyProtocol:
    type: boolean
    default: false
    description: Accept the PROXY protocol from an upstream load balancer.
rules:
  - rule: "!(self.proxyProtocol && (self.cloudflareProxy || self.clouflareProxy))"
    message: Cloudflare does not speak the PROXY protocol

values:
  ranNginx: >-
    ${live.?running.?spec.?template.?spec.?containers.orValue([])
    .exists(one, "/nginx-ingress-controller" in one.?args.orValue([]))}
  usesNginx: '${has(spec.controller) ? spec.controller == "nginx" : ranNginx}'
  hasNginxPods: >-
    ${live.?pods.?items.orValue([])
    .exists(pod, "/nginx-ingress-controller" in pod.spec.containers[0].?args.orValue([]))}
  isEnabled: ${platform.?tenant.?ingress.orValue("") == tenant}
  trustsCloudflare: ${spec.cloudflareProxy || spec.clouflareProxy}
  # Who may name any address can take the traffic that is meant for it.
  addresses: >-
    ${spec.externalIPs.filter(one, one in platform.?externalIPs.orValue([]))}
  # https://www.cloudflare.com/ips
  cloudflare:
    - [173.245.48.0/20, 103.21.244.0/22, 103.22.200.0/22, 103.31.4.0/22, 141.101.64.0/18]
    - [108.162.192.0/18, 190.93.240.0/20, 188.114.96.0/20, 197.234.240.0/22, 198.41.128.0/17]
    - [162.158.0.0/15, 104.16.0.0/13, 104.24.0.0/14, 172.64.0.0/13, 131.0.72.0/22]
    - ["2400:cb00::/32", "2606:4700::/32", "2803:f800::/32", "2405:b500::/32"]
    - ["2405:8100::/32", "2a06:98c0::/29", "2c0f:f248::/32"]
  traefik:
    global: { checkNewVersion: false, sendAnonymousUsage: false }
    accessLog: { format: common }
    ping: { entryPoint: metrics }
    metrics: { prometheus: { entryPoint: metrics } }
    entryPoints:
      metrics: { address: ":10254" }
      $for scheme in ["http", "https"]:
        ${scheme}:
          address: ':${scheme == "http" ? 80 : 443}'
          transport:
            # The default of one minute would end large uploads to S3.
            respondingTimeouts: { readTimeout: 1h }
            lifeCycle: { requestAcceptGraceTimeout: 10s, graceTimeOut: 240s }
          $if spec.whitelist.size() > 0: { http: { middlewares: [whitelist@file] } }
          $if spec.proxyProtocol: { proxyProtocol: { insecure: true } }
          $if trustsCloudflare:
            forwardedHeaders:
              trustedIPs: ${cloudflare.map(part, part.join(",")).join(",").split(",")}
    providers:
      $if spec.whitelist.size() > 0: { file: { filename: /etc/traefik/dynamic.yaml } }
      # It reads ingress-nginx's class and annotations, so the apps' Ingresses suit both.
      kubernetesIngressNGINX:
        ingressClass: ${tenant}
        controllerClass: k8s.io/ingress-nginx-${tenant}
        publishService: ${tenant}/${name}-controller
        httpEntryPoint: http
        httpsEntryPoint: https
        $if tenant != "tenant-root":
          watchNamespaceSelector: tenant.cozystack.io/${tenant}
  traefikWhitelist:
    http:
      middlewares:
        whitelist:
          ipAllowList:
            sourceRange: ${spec.whitelist}
            # Cloudflare appends the client's address to X-Forwarded-For.
            $if trustsCloudflare: { ipStrategy: { depth: 1 } }

reads:
  running: { apiVersion: apps/v1, kind: Deployment, metadata: { name: "${name}-controller" } }
  pods: { apiVersion: v1, kind: Pod, metadata: { labels: "${labels}" } }
  $if tenant != "tenant-root":
    served:
      apiVersion: v1
      kind: Namespace
      metadata: { labels: { "tenant.cozystack.io/${tenant}": "" } }

objects:
  # nginx needs its whitelist until Traefik has replaced its last pod.
  $if usesNginx || hasNginxPods:
    config:
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: "${name}-controller" }
      data:
        keep-alive-requests: "1000000"
        upstream-keepalive-requests: "100000"
        $if spec.whitelist.size() > 0:
          whitelist-source-range: ${spec.whitelist.join(",")}
        # HTTPS reaches nginx from the controller's TLS passthrough proxy on 127.0.0.1, which sends
        # the peer's address in a PROXY header.
        $if !trustsCloudflare && !spec.proxyProtocol:
          http-snippet: |
            set_real_ip_from 127.0.0.1;
            real_ip_header proxy_protocol;
        $if trustsCloudflare:
          http-snippet: |
            geo $proxy_protocol_addr $is_cloudflare {
            ${lines(cloudflare.map(part, part.join(" 1; ") + " 1;"))}
            }
            map $is_cloudflare $tls_client { 1 $http_cf_connecting_ip; default $proxy_protocol_addr; }
          location-snippet: |
            more_set_input_headers "X-TLS-Client: $tls_client";
            set_real_ip_from 127.0.0.1;
            real_ip_header X-TLS-Client;
          use-forwarded-headers: "true"
          forwarded-for-header: CF-Connecting-IP
          proxy-real-ip-cidr: ${cloudflare.map(part, part.join(",")).join(",")}
        $if spec.proxyProtocol:
          use-proxy-protocol: "true"

  account:
    apiVersion: v1
    kind: ServiceAccount
    metadata: { name: "${name}-controller" }
  role:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: { name: "${name}-controller" }
    rules:
      - { apiGroups: [""], resources: [configmaps, pods], verbs: [get, list, watch] }
      - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
      - apiGroups: [coordination.k8s.io]
        resources: [leases]
        resourceNames: ["${name}-leader"]
        verbs: [get, update]
  grant:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: { name: "${name}-controller" }
    roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "${name}-controller" }
    subjects: [{ kind: ServiceAccount, name: "${name}-controller", namespace: "${tenant}" }]

  # Apps find it by the namespace of the ingress that serves them.
  $if isEnabled:
    class:
      apiVersion: networking.k8s.io/v1
      kind: IngressClass
      metadata: { name: "${tenant}" }
      spec: { controller: "k8s.io/ingress-nginx-${tenant}" }
    # Pages, their certificates and their pods are in the namespaces of all whom it serves.
    clusterRole:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: "${tenant}-${name}" }
      rules:
        - apiGroups: [""]
          resources: [configmaps, endpoints, namespaces, nodes, pods, secrets, services]
          verbs: [get, list, watch]
        - { apiGroups: [""], resources: [events], verbs: [create, patch] }
        - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch] }
        - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }
        - apiGroups: [networking.k8s.io]
          resources: [ingresses, ingressclasses]
          verbs: [get, list, watch]
        - { apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update] }
    clusterGrant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRoleBinding
      metadata: { name: "${tenant}-${name}" }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "${tenant}-${name}" }
      subjects: [{ kind: ServiceAccount, name: "${name}-controller", namespace: "${tenant}" }]

  controller:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-controller" }
    spec:
      replicas: ${spec.replicas}
      selector: { matchLabels: "${labels}" }
      template:
        metadata:
          labels:
            $for key, value in labels:
              ${key}: ${value}
            cozystack.io/service: ingress
            policy.cozystack.io/allow-to-apiserver: "true"
          # As part of the pod, the configuration is in effect once the rollout has finished.
          $if !usesNginx:
            annotations:
              config/static: ${json(traefik)}
              config/dynamic: ${json(traefikWhitelist)}
              # Traefik evaluates its namespace selector only when it starts.
              checksum/namespaces: >-
                ${sha256(live.?served.?items.orValue([]).map(one, one.metadata.name).join(" "))}
        spec:
          $if !usesNginx:
            securityContext:
              sysctls: [{ name: net.ipv4.ip_unprivileged_port_start, value: "0" }]
            volumes:
              - name: config
                downwardAPI:
                  items:
                    - $for file in ["static", "dynamic"]:
                        path: ${file}.yaml
                        fieldRef: { fieldPath: "metadata.annotations['config/${file}']" }
          serviceAccountName: ${name}-controller
          # Open connections may end by themselves.
          terminationGracePeriodSeconds: 300
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${labels}" }
          containers:
            - name: controller
              $if usesNginx:
                image: registry.k8s.io/ingress-nginx/controller:v1.15.1
                args:
                  - /nginx-ingress-controller
                  - --publish-service=$(POD_NAMESPACE)/${name}-controller
                  - --election-id=${name}-leader
                  - --ingress-class=${tenant}
                  - --controller-class=k8s.io/ingress-nginx-${tenant}
                  - --configmap=$(POD_NAMESPACE)/${name}-controller
                  - --enable-metrics=true
                  # API servers of tenants' clusters have certificates of their own.
                  - --enable-ssl-passthrough
                  # The platform's own pages belong to no tenant, and are published at the top.
                  - $if tenant != "tenant-root":
                      - --watch-namespace-selector=tenant.cozystack.io/${tenant}
                env:
                  - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
                  - name: POD_NAMESPACE
                    valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
                lifecycle: { preStop: { exec: { command: [/wait-shutdown] } } }
                readinessProbe: { httpGet: { path: /healthz, port: metrics } }
                livenessProbe: { httpGet: { path: /healthz, port: metrics }, failureThreshold: 5 }
              $if !usesNginx:
                image: docker.io/library/traefik:v3.7.20
                command: [traefik, --configFile=/etc/traefik/static.yaml]
                volumeMounts: [{ name: config, mountPath: /etc/traefik }]
                # The ping answers before the routes are loaded.
                readinessProbe: { httpGet: { path: /ping, port: metrics }, initialDelaySeconds: 5 }
                livenessProbe: { tcpSocket: { port: metrics }, failureThreshold: 5 }
              ports:
                - { name: http, containerPort: 80 }
                - { name: https, containerPort: 443 }
                - { name: metrics, containerPort: 10254 }
              resources: ${sizing(spec.resources, spec.resourcesPreset)}
              securityContext:
                runAsNonRoot: true
                runAsUser: 101
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL], add: [NET_BIND_SERVICE] }

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-controller" }
    spec:
      $if addresses.size() == 0:
        type: LoadBalancer
        externalTrafficPolicy: Local
        allocateLoadBalancerNodePorts: false
      $if addresses.size() > 0:
        externalIPs: ${addresses}
        externalTrafficPolicy: Cluster
      selector: ${labels}
      ports:
        - { name: http, port: 80, targetPort: http }
        - { name: https, port: 443, targetPort: https }

  spare:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}-controller" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${labels}" } }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${labels}" }, podMetricsEndpoints: [{ port: metrics }] }

ready: live.controller.status.readyReplicas == spec.replicas
progress: >-
  ${live.?controller.?status.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready

warnings:
  - $if usesNginx:
      - "ingress-nginx is retired, and gets no security fixes: set controller to traefik"
  - $if !isEnabled:
      - "the controller cannot start until the Tenant has ingress: true"
  - $for address in spec.externalIPs.filter(one, !(one in addresses)):
      - externalIPs has ${address}, which the platform's setting externalIPs does not allow
  - $if addresses.size() > 0 && spec.whitelist.size() > 0 && !spec.proxyProtocol:
      - with externalIPs, whitelist may see a node's address instead of the client's

monitoring:
  job: ${tenant}/${name}
  $if usesNginx:
    alerts:
      ReloadFails:
        expr: nginx_ingress_controller_config_last_reload_successful{$app} == 0
        summary: nginx cannot load its new configuration
      CertificateExpires:
        expr: nginx_ingress_controller_ssl_expire_time_seconds{$app} - time() < 7 * 86400
        summary: a certificate expires within 7 days
    panels:
      Requests:
        expr: sum by (status) (rate(nginx_ingress_controller_requests{$app}[5m]))
        unit: reqps
      Connections:
        expr: sum by (state) (nginx_ingress_controller_nginx_process_connections{$app})
  $if !usesNginx:
    alerts:
      CertificateExpires:
        # The series of a replaced certificate stays until the pod restarts.
        expr: max by (cn, sans) (traefik_tls_certs_not_after{$app}) - time() < 7 * 86400
        summary: a certificate expires within 7 days
    panels:
      Requests:
        expr: sum by (code) (rate(traefik_entrypoint_requests_total{$app}[5m]))
        unit: reqps
      Connections:
        expr: sum by (entrypoint) (traefik_open_connections{$app})

show:
  version: '${usesNginx ? "ingress-nginx 1.15.1" : "Traefik 3.7.20"}'
  services: ["${name}-controller"]

data: { stateless: true }

example:
  replicas: 3
  resources: { cpu: 2, memory: 1Gi }
  whitelist: [198.51.100.0/24, "2001:db8::/32"]
  cloudflareProxy: true
