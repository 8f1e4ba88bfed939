# Isolated networks for machines and pods, on clusters whose network is Kube-OVN.
kind: VirtualPrivateCloud
plural: virtualprivateclouds
prefix: virtualprivatecloud-
shortNames: [vpc]
description: An isolated virtual private cloud (VPC) on Kube-OVN.
testStatus: Tested

spec:
  subnets:
    description: Subnets of the VPC, as a list or as a map by name. Traffic between them is routed.
    maxItems: 64
    orMapByName: true
    items:
      required: [name, cidr]
      properties:
        name:
          { type: string, maxLength: 63, minLength: 1, description: Subnet name within the VPC. }
        cidr:
          type: string
          maxLength: 100
          pattern: ^[0-9a-fA-F.:]+/[0-9]{1,3}(,[0-9a-fA-F.:]+/[0-9]{1,3})?$
          description: CIDR such as 10.1.0.0/24, or comma-separated IPv4 and IPv6 CIDRs.
  peers:
    description: VPCs to peer with. Each VPC must list the other, and have routes to its subnets.
    maxItems: 64
    items:
      required: [tenantNamespace, vpcName]
      properties:
        tenantNamespace: { type: string, maxLength: 63, description: Namespace of the peer VPC. }
        vpcName: { type: string, maxLength: 200, description: Name of the peer VPC. }
  routes:
    description: Static routes.
    maxItems: 64
    items:
      required: [cidr, nextHopIP]
      properties:
        cidr: { type: string, maxLength: 50, description: "Destination, such as 10.9.0.0/16." }
        nextHopIP:
          {
            type: string,
            maxLength: 50,
            description: Next hop address in one of the VPC's subnets or the peer's address from the status.,
          }

values:
  id: vpc-${sha256(tenant + "/" + name).substring(0, 6)}
  subnets: >-
    ${spec.subnets.map(one, { "name": one.name, "cidr": one.cidr.lowerAscii(), "id": "subnet-" +
    sha256(tenant + "/" + id + "/" + one.name).substring(0, 8) })}
  # Both ends have to come to the same addresses: the lower id has the first.
  others: >-
    ${spec.peers.map(one, "vpc-" +
    sha256(one.tenantNamespace + "/virtualprivatecloud-" + one.vpcName).substring(0, 6))}
  links: >-
    ${others.map(other, { "to": other, "end": id < other ? 1 : 2,
    "at": sha256(id < other ? id + other : other + id).substring(0, 4)
    .split("").map(digit, "0123456789abcdef".indexOf(digit)) })}
  peerings:
    - $for link in links:
        to: ${link.to}
        $for side, end in {"local":link.end, "remote":3 - link.end}:
          ${side}: >-
            169.254.${(link.at[0] * 16 + link.at[1]) % 160 + 1}.${
            link.at[2] * 16 + link.at[3] / 4 * 4 + end}
  # IDs are short enough to collide, so a peer's ID counts only while the named tenant has it.
  presentPeers: >-
    ${range(others.size()).filter(at,
    !live[?others[at]].?metadata.?deletionTimestamp.hasValue() &&
    ["apps.keelson.io/tenant", "meta.helm.sh/release-namespace"].exists(key,
    live[?others[at]].?metadata.?annotations[?key].orValue("-") == spec.peers[at].tenantNamespace))}
  mutualPeers: >-
    ${presentPeers.filter(at,
    live[others[at]].?spec.?vpcPeerings.orValue([]).exists(one, one.remoteVpc == id))}
  ranges:
    - $for one in subnets:
        - $for cidr in one.cidr.split(","): { subnet: "${one.name}", cidr: "${cidr}" }
  deleting: >-
    ${subnets.filter(one, live[?one.id].?metadata.?deletionTimestamp.hasValue())
    .map(one, one.name)}
  isIdTaken: >-
    ${labels.exists(key, live.?vpc.?metadata.?labels[?key].orValue(labels[key]) != labels[key])}
  # A private subnet drops all other traffic. The subnets of peers are the destinations of routes.
  allowed:
    - $for one in ranges: ${one.cidr}
    - $for one in spec.routes: '${one.cidr.lowerAscii() + (one.cidr.contains("/") ? "" : one.cidr.contains(":") ? "/128" : "/32")}'

reads:
  $for other in others:
    ${other}: { apiVersion: kubeovn.io/v1, kind: Vpc, metadata: { name: "${other}" } }
  $for one in subnets:
    ${one.id}: { apiVersion: kubeovn.io/v1, kind: Subnet, metadata: { name: "${one.id}" } }

# Kube-OVN accepts these mistakes, and then misroutes or stops updating the VPC.
refusals:
  - $for one in ranges:
      - $if ipVersion(one.cidr) == 0: "spec.subnets: ${one.cidr} of ${one.subnet} is not a valid CIDR"
      - $for other in ranges.filter(other, other.subnet < one.subnet):
          - $if cidrsOverlap(one.cidr, other.cidr): >-
              spec.subnets: ${one.cidr} of ${one.subnet} overlaps ${other.cidr} of ${other.subnet}
  - $for one in subnets.filter(one, !(one.name in deleting)):
      - $for gateway in live[?one.id].?spec.?gateway.orValue("").split(","):
          - $if gateway != "" && !one.cidr.split(",").exists(cidr, cidrsOverlap(cidr, gateway)): >-
              spec.subnets: the CIDR of ${one.name} must keep its gateway ${gateway}; add a subnet
              with another name instead
  - $for one in spec.routes:
      - $if ipVersion(one.cidr) == 0: "spec.routes: ${one.cidr} is not a valid CIDR"
      - $if ipVersion(one.nextHopIP) == 0 || one.nextHopIP.contains("/"): >-
          spec.routes: the next hop ${one.nextHopIP} is not an IP address
  - $if id in others: "spec.peers: a VPC cannot peer with itself"
  - $if isIdTaken: "another VPC has the ID ${id}: create this VPC under another name"

objects:
  vpc:
    apiVersion: kubeovn.io/v1
    kind: Vpc
    metadata: { name: "${id}" }
    spec:
      namespaces: ["${tenant}"]
      staticRoutes:
        - $for one in spec.routes:
            { cidr: "${one.cidr}", nextHopIP: "${one.nextHopIP}", policy: policyDst }
      vpcPeerings:
        - $for at in presentPeers:
            { remoteVpc: "${peerings[at].to}", localConnectIP: "${peerings[at].local}/30" }

  # Kube-OVN never finishes deleting a subnet whose CIDR has changed in the meantime.
  $for subnet in subnets.filter(one, !(one.name in deleting)):
    subnet-${subnet.name}:
      apiVersion: kubeovn.io/v1
      kind: Subnet
      metadata: { name: "${subnet.id}", annotations: { apps.keelson.io/wait-for: Ready } }
      spec:
        vpc: ${id}
        cidrBlock: ${subnet.cidr}
        provider: ${subnet.id}.${tenant}.ovn
        private: true
        allowSubnets: ${allowed}
        enableLb: false

    # Machines name it among their networks.
    attachment-${subnet.name}:
      apiVersion: k8s.cni.cncf.io/v1
      kind: NetworkAttachmentDefinition
      metadata:
        name: ${subnet.id}
        labels: { cozystack.io/vpcId: "${id}", cozystack.io/subnetName: "${kebab(subnet.name)}" }
      spec:
        config: >-
          ${json({ "cniVersion": "0.3.1", "type": "kube-ovn",
          "server_socket": "/run/openvswitch/kube-ovn-daemon.sock",
          "provider": subnet.id + "." + tenant + ".ovn" })}

ready: live.vpc.status.standby && deleting.size() == 0
progress: >-
  ${spec.subnets.size()} subnets${subnets.map(one, one.name in deleting
  ? "; the previous " + one.name + " is being deleted: stop its pods and VMs"
  : "; " + one.name + " is network " + one.id).join("")}${range(spec.peers.size()).map(at,
  "; next hop to " + spec.peers[at].vpcName + " is " + peerings[at].remote).join("")}

warnings:
  - $for at in range(others.size()).filter(at, !(at in mutualPeers)): >-
      VPC ${spec.peers[at].vpcName} in ${spec.peers[at].tenantNamespace} does not exist, or does not
      list this VPC in its peers

show:
  version: ${id}

data: { stateless: true }

example:
  subnets:
    - { name: web, cidr: 10.1.0.0/24 }
    - { name: data, cidr: "10.2.0.0/24,fd00:2::/64" }
  peers: [{ tenantNamespace: tenant-bank, vpcName: ledger }]
  routes: [{ cidr: 10.9.0.0/16, nextHopIP: 10.1.0.9 }]
