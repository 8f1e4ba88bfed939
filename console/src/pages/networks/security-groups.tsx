/** The page that lists security groups with their rules and members. */
import type { SecurityGroup } from '@keelson/shared/model'
import { getSecurityGroup, listSecurityGroups, listVirtualMachines } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { CREATE_SECURITY_GROUP, ruleRow, SECURITY_GROUP_ACTIONS } from '../../actions/index.ts'
import { Section, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { countWithNoun } from '../../format.ts'
import { Links, resourcePage, TENANT_PROPERTY } from '../resource-list/index.ts'

const MAX_MEMBERS = 50

export const SecurityGroups = resourcePage({
  page: 'security-groups',
  title: 'Security groups',
  noun: 'security group',
  command: 'security-group',
  about:
    'A security group is a stateful firewall for VMs. A VM that was never in one accepts all traffic.',
  source: {
    method: listSecurityGroups,
    on: ['securityGroup', 'vm'],
    rowsOf: ({ securityGroups }) => securityGroups,
  },
  get: getSecurityGroup,
  rowOf: ({ securityGroup }) => securityGroup,
  properties: [
    ['Members', ({ status }) => countWithNoun(status.machineCount, 'VM')],
    ['Rules', ({ spec }) => spec.rules.length],
    ['Selector', ({ spec }) => spec.machineSelector || 'all VMs'],
    TENANT_PROPERTY,
  ],
  filters: { tenant: 'meta.tenant' },
  create: CREATE_SECURITY_GROUP,
  actions: SECURITY_GROUP_ACTIONS,
  sections: RulesAndMembers,
})

function RulesAndMembers({ of: { meta, spec } }: { readonly of: SecurityGroup }): JSX.Element {
  const query = {
    labelSelector: spec.machineSelector,
    where: [`meta.tenant=${meta.tenant ?? ''}`],
    pageSize: MAX_MEMBERS,
  }

  const members = useQuery(listVirtualMachines, query, { on: ['vm'] }).value
  return (
    <>
      <Section title="Allowed traffic">
        <Table
          caption="Allowed traffic"
          rows={spec.rules.map(ruleRow)}
          empty="The group allows no ingress."
          columns={[
            ['Direction', ({ direction }) => direction],
            ['Protocol', ({ protocol }) => protocol?.toUpperCase()],
            ['Ports', ({ ports }) => ports || 'all'],
            ['Peers', ({ peers }) => peers || 'anywhere', 'name'],
          ]}
        />
      </Section>
      <Section title="Members" note={members?.nextPageToken && `first ${MAX_MEMBERS}`}>
        {members && (
          <Links
            page="machines"
            of={members.virtualMachines}
            empty="None. Add a VM to the group on the VM's page."
          />
        )}
      </Section>
    </>
  )
}
