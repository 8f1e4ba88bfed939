import { Bridge, ListBridgesResponse, Node } from '@keelson/shared/api'
import type { RemoteHost } from '@keelson/shared/exec'
import { expect, it, vi } from 'vitest'
import { NAT_BRIDGE } from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { protectFromVms } from './nat-rules.ts'

const RULES = 'ip daddr { 10.0.0.0/24 } tcp dport { 2379, 2380 } drop\n'
const ADDRESSES = { down: '10.0.0.1', far: '10.0.0.2', plain: '10.0.0.3', near: '10.9.0.1' }

it('when a coordinator is added, NAT nodes in other subnets get firewall rules that block VMs from etcd in its subnet', async () => {
  const nodes = Object.entries(ADDRESSES).map(([name, address]) =>
    Node.fromPartial({ meta: { name }, status: { address } }),
  )

  const bridges = ['down', 'far', 'near'].map((node) =>
    Bridge.fromPartial({ meta: { name: NAT_BRIDGE }, spec: { node } }),
  )

  const warn = vi.fn()
  const session = {
    client: async () => ({ call: async () => ListBridgesResponse.fromPartial({ bridges }) }),
    progress: { warn },
    terminal: { signal: new AbortController().signal },
  } as unknown as Session

  const loaded: Record<string, unknown> = {}

  async function connectNode({ meta }: Node): Promise<RemoteHost> {
    if (meta?.name === 'down') throw new Error('no route')
    return {
      async run(script, options) {
        if (script.includes('nft -f')) loaded[meta!.name] = options?.input
        return RULES
      },
      close: () => undefined,
    }
  }

  await protectFromVms(session, { connectNode }, nodes, { ipv4Subnet: '10.9.0.0/24' })
  expect(loaded).toEqual({ far: expect.stringContaining('{ 10.0.0.0/24, 10.9.0.0/24 }') })
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/^down: no route; add 10.9/))
})
