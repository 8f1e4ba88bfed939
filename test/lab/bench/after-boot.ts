/** Measures how long a node's volumes are unavailable after boot. */
import type { LabCluster } from '../cluster.ts'
import type { LabHost } from '../index.ts'
import { LONG } from './by-hand.ts'

/** Boots the host, lets `act` bring its volumes up, and tells how long `count` of them took. */
async function measureBoot(
  host: LabHost,
  count: number,
  act: () => Promise<unknown>,
): Promise<number> {
  await host.reboot()

  // Nothing may be there yet, and following the kernel needs its module.
  await host.ok('vgchange --quiet --activate n; modprobe drbd')
  const began = performance.now()
  await Promise.all([act(), host.ok(waitForDevices(count), LONG)])
  return performance.now() - began
}

/** With the commands of an operator; the agent has left the configurations where they look. */
export function bootByHand(host: LabHost, count: number): Promise<number> {
  return measureBoot(host, count, () =>
    host.ok('vgchange --quiet --activate y --ignoreactivationskip && drbdadm up all', LONG),
  )
}

/** With the agent, from the start of its process. */
export function bootWithAgent(cluster: LabCluster, host: LabHost, count: number): Promise<number> {
  return measureBoot(host, count, () => cluster.startAgent(host.name))
}

/** Counts devices whose data can be used, as the kernel tells of them; starts nothing meanwhile. */
function waitForDevices(count: number): string {
  return `
    declare -A up
    exec 3< <(exec drbdsetup events2 all)
    while ((\${#up[@]} < ${count})) && read -r kind what name rest <&3; do
      if [[ "$what $rest" == 'device '*' disk:UpToDate'* ]]; then up[$name]=1; fi
    done
    kill $!`
}
