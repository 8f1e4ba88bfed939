/**
 * Announces routed ranges by BGP, with a private instance of BIRD 2 that outlives the agent. It
 * imports no routes and does not change the node's routing tables.
 */
import type { DriverModule } from '../../reconcile/index.ts'
import { createBird } from './bird.ts'
import { createBgpDriver } from './driver.ts'
import { simulateBgp } from './simulated.ts'

/** The driver module for the item kind "bgp". */
export const bgpModule: DriverModule = {
  real({ networksDirectory, runner }) {
    // Not inside OVN's directory, which is removed with the node's last network.
    const bird = createBird({ directory: `${networksDirectory}-bgp`, runner })
    return (context) => createBgpDriver(bird, context)
  },
  simulated: () => simulateBgp,
}
