/** Guides the first user of a cluster or tenant to a running VM. */
import {
  listImages,
  listNetworks,
  listNodes,
  listStoragePools,
  type Method,
} from '@keelson/shared/web'
import type { ComponentChildren, JSX } from 'preact'
import {
  type Action,
  ActionButtons,
  CREATE_IMAGE,
  CREATE_JOIN_TOKEN,
  CREATE_NETWORK,
  CREATE_POOL,
  CREATE_VM,
  type Managed,
  NEW_RESOURCE,
} from '../../actions/index.ts'
import { Section } from '../../components/index.ts'
import {
  type PagedListRequest,
  type PagedListResponse,
  useIdentity,
  useQuery,
} from '../../data/index.ts'

interface Step {
  readonly title: string
  readonly text: ComponentChildren
  readonly action: Action<Managed>
  /** How many such resources exist. */
  readonly count: number
}

function useCount(
  method: Method<PagedListRequest, PagedListResponse>,
  kind: string,
  filter: PagedListRequest | false = {},
): number {
  const query = filter ? { ...filter, pageSize: 1, countTotal: true } : undefined
  return useQuery(method, query, { on: [kind] }).value?.totalSize ?? 0
}

function useSteps(): readonly Step[] {
  const tenant = useIdentity().value?.tenant
  const isClusterWide = tenant === undefined
  const pools = useCount(listStoragePools, 'pool', isClusterWide && {})
  const cluster: readonly Step[] = [
    {
      title: 'Add a node',
      text: (
        <>
          Run <code>keelson node add ADDRESS --agent-only --install-packages</code>, or start an
          agent with a join token.
        </>
      ),
      action: CREATE_JOIN_TOKEN,
      count: useCount(listNodes, 'node', isClusterWide && {}),
    },
    {
      title: 'Create a pool',
      text: 'Pools store the disks of VMs. Replication needs pools on two or more nodes.',
      action: CREATE_POOL,
      count: pools,
    },
  ]

  return [
    ...(isClusterWide ? cluster : []),
    {
      title: 'Add an image',
      text: 'Import an official cloud image, or upload your own or an installer ISO.',
      action: CREATE_IMAGE,
      count: useCount(listImages, 'image'),
    },
    {
      title: 'Create a network',
      text: 'VMs get their addresses from its subnet by DHCP.',
      action: CREATE_NETWORK,
      count: useCount(listNetworks, 'network', { where: [`meta.tenant=${tenant ?? ''}`] }),
    },
    {
      title: 'Create a VM',
      text: 'Choose an image. Empty fields get the defaults and your saved SSH keys.',
      action: CREATE_VM,
      count: 0,
    },
  ]
}

export function FirstSteps(): JSX.Element {
  const steps = useSteps()
  const next = steps.findIndex(({ count }) => count === 0)
  return (
    <Section title="Get started" note="There are no VMs yet." kind="first-steps">
      <ol>
        {steps.map(({ action, count, text, title }, index) => (
          <li key={title} aria-current={index === next ? 'step' : undefined}>
            <h3>
              {index + 1}. {title} {count > 0 && <span class="faint">✓ Done</span>}
            </h3>
            <p class="dim">{text}</p>
            <ActionButtons actions={[action]} rows={[NEW_RESOURCE]} noun="resource" />
          </li>
        ))}
      </ol>
    </Section>
  )
}
