/** The guard stops examples without a stand-in. Nothing here runs the CLI or leaves loopback. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, it, vi } from 'vitest'
import { confineConnections, isStandIn } from './example-guard.ts'
import type { Site } from './example-sites.ts'
import { runExample } from './run-example.ts'

it.each<[Site, string, string]>([
  ['servers', 'cluster init ssh://127.0.0.1:2222 --witness admin@n3', 'n3:22'],
  ['servers', 'node add 192.0.2.5', '192.0.2.5:22'],
  ['servers', 'cluster recover ssh://127.0.0.1:22', '127.0.0.1:22'],
  ['servers', 'cluster upgrade --ssh n1=n1.example', 'n1.example:22'],
  ['hypervisor', 'vm import web --from ssh://root@pve.example', 'pve.example'],
  ['cluster', 'image create a --from https://mirror.example/a.qcow2', 'mirror.example'],
  ['kubernetes', 'bundle status --kubeconfig admin.conf', 'admin.conf'],
  ['talos', 'talos hardware show --talosconfig other', 'other'],
])(
  'in the test environment %s, refuses to run the example command "%s"',
  async (site, line, target) => {
    const run = vi.fn()
    const surroundings = { site, config: '/nonexistent/config.yaml', localize: String }

    await expect(runExample(surroundings, line, run)).rejects.toThrow(`no stand-in for ${target}`)
    expect(run).not.toHaveBeenCalled()
  },
)

it('accepts only a high port on the loopback address as the endpoint of a mock server', () => {
  const endpoints = ['127.0.0.1:40000', '127.0.0.1:22', '127.0.0.1.example:40000', '192.0.2.1:7443']
  expect(endpoints.filter(isStandIn)).toEqual(['127.0.0.1:40000'])
})

it("refuses a connection to an address that is not a mock server's", async () => {
  await using server = createServer((socket) => socket.end())
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo

  // Without the guard, this address would lead to the same server.
  using confinement = confineConnections()
  await expect(once(connect(port, '0.0.0.0'), 'connect')).rejects.toThrow('is not a stand-in')
  expect(confinement.refused).toEqual([`0.0.0.0:${port}`])
})
