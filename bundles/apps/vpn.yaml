# An Outline VPN: Shadowsocks servers that know one key for each user.
kind: VPN
plural: vpns
prefix: vpn-
description: A VPN for users of Outline and other Shadowsocks clients.
testStatus: Tested

spec:
  replicas: { type: integer, minimum: 1, maximum: 16, default: 2, description: Number of replicas. }
  resources: { is: resources }
  resourcesPreset: { is: preset, default: t1.nano }
  external: { is: external, description: Preserve the source addresses of clients. }
  vmAccess: { is: vmAccess }
  host:
    type: string
    default: ""
    maxLength: 253
    pattern: "^[A-Za-z0-9.:-]*$"
    description: Host name or IP address in the users' access links; empty uses the load balancer's address.
  users:
    is: byName
    description: Users by name. Omitted passwords are generated.
    additionalProperties:
      properties:
        password: { type: string, minLength: 1, maxLength: 200, description: The user's password. }
  externalIPs:
    description: External IPs to listen on, from those that the platform allows.
    maxItems: 16
    items: { type: string, maxLength: 45, pattern: "^[0-9A-Fa-f.:]+$" }

values:
  cipher: chacha20-ietf-poly1305
  secrets:
    $for user, settings in spec.users:
      ${user}: ${settings.?password.orValue(password(user))}
  # JSON is YAML, and no password can leave its quotes.
  keys: >-
    ${json({"keys": secrets.map(user, {"id": user, "port": 40000,
    "cipher": cipher, "secret": secrets[user]})})}
  # Who may name any address can take the traffic that is meant for it.
  addresses: >-
    ${spec.externalIPs.filter(one, one in platform.?externalIPs.orValue([]))}
  assigned: >-
    ${live.?service.?status.?loadBalancer.?ingress.orValue([])
    .map(one, one.?ip.orValue(one.?hostname.orValue("")))}
  chosen: >-
    ${spec.host != "" ? spec.host : addresses.size() > 0 ? addresses[0]
    : assigned.size() > 0 ? assigned[0] : ""}
  address: '${chosen.contains(":") ? "[" + chosen + "]" : chosen}'

objects:
  config:
    apiVersion: v1
    kind: Secret
    metadata: { name: "${name}-vpn" }
    stringData: { keys.yaml: "${keys}" }

  servers:
    apiVersion: apps/v1
    kind: Deployment
    metadata: { name: "${name}-vpn" }
    spec:
      replicas: ${spec.replicas}
      selector: { matchLabels: "${labels}" }
      template:
        metadata:
          labels: ${labels}
          # New keys are read at the start only.
          annotations: { checksum/keys: "${sha256(keys)}" }
        spec:
          automountServiceAccountToken: false
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: { matchLabels: "${labels}" }
          containers:
            - name: vpn
              image: quay.io/outline/shadowbox:stable
              # Without the image's management service, which would keep keys of its own.
              command: [/opt/outline-server/bin/outline-ss-server]
              args: [-config=/etc/vpn/keys.yaml, "-metrics=0.0.0.0:9091", -replay_history=10000]
              ports:
                - { name: tcp, containerPort: 40000, protocol: TCP }
                - { name: udp, containerPort: 40000, protocol: UDP }
                - { name: metrics, containerPort: 9091, protocol: TCP }
              # Its own port is open only when there are users.
              readinessProbe: { tcpSocket: { port: metrics } }
              resources: ${sizing(spec.resources, spec.resourcesPreset)}
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              volumeMounts: [{ name: config, mountPath: /etc/vpn, readOnly: true }]
          volumes: [{ name: config, secret: { secretName: "${name}-vpn" } }]

  service:
    apiVersion: v1
    kind: Service
    metadata: { name: "${name}-vpn" }
    spec:
      $if addresses.size() == 0:
        type: LoadBalancer
        allocateLoadBalancerNodePorts: false
      $if addresses.size() > 0:
        externalIPs: ${addresses}
      externalTrafficPolicy: '${spec.external ? "Local" : "Cluster"}'
      selector: ${labels}
      ports: &ports
        - { name: tcp, port: 40000, targetPort: tcp, protocol: TCP }
        - { name: udp, port: 40000, targetPort: udp, protocol: UDP }

  $if spec.?vmAccess.orValue(false):
    vms:
      apiVersion: v1
      kind: Service
      metadata: { name: "${name}-vms", labels: { keelson.io/vm-access: "true" } }
      spec: { selector: "${labels}", ports: *ports }

  $if address != "":
    urls:
      apiVersion: v1
      kind: Secret
      metadata: { name: "${name}-urls" }
      stringData:
        $for user, secret in secrets:
          ${user}: >-
            ss://${base64(cipher + ":" + secret).split("+").join("-").split("/").join("_")
            }@${address}:40000/?outline=1#${name}

  spare:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: "${name}-vpn" }
    spec: { maxUnavailable: 1, selector: { matchLabels: "${labels}" } }

  $if platform.?monitoring.orValue(false):
    metrics:
      apiVersion: operator.victoriametrics.com/v1beta1
      kind: VMPodScrape
      metadata: { name: "${name}" }
      spec: { selector: { matchLabels: "${labels}" }, podMetricsEndpoints: [{ port: metrics }] }

ready: live.servers.status.readyReplicas == spec.replicas && address != ""
progress: >-
  ${live.?servers.?status.?readyReplicas.orValue(0)} of ${spec.replicas} servers are ready${
  address == "" ? ", but the load balancer has no address: set spec.host or spec.externalIPs" : ""}

monitoring:
  job: ${tenant}/${name}
  panels:
    Traffic by user:
      expr: sum by (access_key) (rate(shadowsocks_data_bytes{$app}[5m]))
      unit: Bps
    Closed TCP connections:
      expr: sum by (status) (rate(shadowsocks_tcp_connections_closed{$app}[5m]))
      unit: ops

show:
  secrets:
    - $if address != "": ["${name}-urls"]
  services:
    - ${name}-vpn
    - $if spec.?vmAccess.orValue(false): ${name}-vms

data: { stateless: true }

example:
  replicas: 3
  resourcesPreset: t1.small
  external: true
  host: vpn.example.org
  users: { ann: {}, bob: { password: "correct horse" } }
