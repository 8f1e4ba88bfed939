/** The ports of a network, with their VMs and addresses. */
import { CODE, listNetworkPorts } from '@keelson/shared/web'
import { QueryView, Section, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { count } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { NodeLink } from '../resource-list/index.ts'
import { DroppedPackets, TrafficRate } from './traffic.tsx'

/** The rest are on the VM page. */
const MOST = 50

/** Attached VMs, with their addresses. */
export function Ports({ of: network, total }: { readonly of: string; readonly total: number }) {
  const question = { network, pageSize: MOST }
  const answer = useQuery(listNetworkPorts, question, { on: ['network', 'vm'] })

  // A tenant that may use another owner's network sees its own VMs there.
  const isForeign = answer.error?.code === CODE.denied
  const list = `${routeHref('machines')}?q=network:${encodeURIComponent(network)}`
  const link = <a href={list}>{isForeign ? 'Yours' : `All ${count(total)}`} in the list</a>
  return (
    <Section title="Attached VMs" aside={link}>
      {isForeign ? (
        <p class="dim">Only the network's owner can see all ports.</p>
      ) : (
        <QueryView of={answer}>
          {({ ports }) => (
            <Table
              caption="Attached VMs"
              columns={[
                [
                  'VM',
                  ({ interface: name, ipAddresses, macAddress, virtualMachine }) => (
                    <a
                      href={routeHref('machines', virtualMachine)}
                      title={`${name}, ${macAddress}`}
                    >
                      {virtualMachine}
                      <span class="dim under">{ipAddresses.join(', ')}</span>
                    </a>
                  ),
                  'name',
                ],
                ['Node', ({ node }) => <NodeLink name={node} />],
                ['Receives', (port) => <TrafficRate of={port} way="received" />, 'num'],
                ['Sends', (port) => <TrafficRate of={port} way="sent" />, 'num'],
                ['Lost', (port) => <DroppedPackets of={port} />, 'num'],
              ]}
              rows={ports}
            />
          )}
        </QueryView>
      )}
    </Section>
  )
}
