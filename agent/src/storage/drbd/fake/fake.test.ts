import { replicationDriverConformance } from '../conformance/index.ts'
import { createTestNetwork } from './fixture.ts'

for (const moduleVersion of ['9.2.19', '9.2.9', '8.4.11']) {
  replicationDriverConformance(`simulated DRBD ${moduleVersion}`, async () => {
    const { clock, hosts, network } = await createTestNetwork(2, { moduleVersion })
    return {
      hosts: [hosts[0]!, hosts[1]!],
      setNetwork: async (connected) => network.setLink('n1', 'n2', connected),
      dropPackets() {
        network.dropPackets('n1', 'n2')
        network.dropPackets('n2', 'n1')
      },
      pause: () => clock.advance(100),
      now: () => clock.now(),
      maxPolls: 600,
      close: async () => undefined,
    }
  })
}
