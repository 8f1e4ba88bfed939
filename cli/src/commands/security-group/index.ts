/** `keelson security-group`: manage inbound and outbound firewall rules for VMs. */
import { defineNoun, specVerbs } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { securityGroupKind } from './kind.ts'
import { changedSpec, specFlags } from './spec.ts'

export const securityGroup = defineNoun(
  'manage security groups, the firewall rules of VMs',
  {
    resource: 'SecurityGroup',
    kind: securityGroupKind,
    title: 'security groups',
    example: 'web',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
    },
    manifest: { spec: 'completed' },
  },
  specVerbs({
    resource: 'SecurityGroup',
    kind: securityGroupKind,
    flags: specFlags,
    empty: { machineSelector: '', rules: [] },
    changed: changedSpec,
    create: {
      summary: 'create a security group to filter VM traffic',
      description:
        'Ingress to a member VM is denied unless a rule in one of its groups allows it. Egress ' +
        'is unrestricted until one of its groups has an egress rule. Rules are stateful: ' +
        'replies always pass. A VM that leaves its last group stays closed.',
      examples: [
        'security-group create web --select tier=web --in tcp:443 --in icmp --tenant shop',
        'security-group create db --select tier=db --in tcp:5432=web --out any=10.0.0.0/8',
      ],
    },
    update: {
      summary: "change a security group's rules or members",
      description:
        'Omitted settings are unchanged. The rules of one direction are replaced as a whole. ' +
        'Established connections continue only if the new rules allow them. Fails if the group ' +
        'was modified concurrently.',
      examples: [
        'security-group update web --in tcp:80 --in tcp:443',
        'security-group update web --select tier=web,public=yes --dry-run',
      ],
    },
  }),
)
