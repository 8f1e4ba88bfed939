/**
 * Announces routed ranges by BGP, with a private instance of BIRD 2 that outlives the agent. It
 * imports no routes.
 */
import { join } from 'node:path'
import type { DriverModule } from '../../reconcile/index.ts'
import { createBird } from './bird.ts'
import { createBgpDriver } from './driver.ts'
import { createSpeakerLinks } from './links.ts'
import { simulateBgp } from './simulated.ts'

/** The driver module for the item kind "bgp". */
export const bgpModule: DriverModule = {
  real({ networksDirectory, runner, sysroot }) {
    // Not inside OVN's directory, which is removed with the node's last network.
    const bird = createBird({ directory: `${networksDirectory}-bgp`, runner })
    const links = createSpeakerLinks(runner, join(sysroot, 'run/openvswitch/db.sock'))
    return (context) => createBgpDriver(bird, context, links)
  },
  simulated: () => simulateBgp,
}
