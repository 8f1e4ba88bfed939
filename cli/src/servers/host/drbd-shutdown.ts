/**
 * Keeps replication up until the guests have stopped. LINBIT's drbd-utils starts its shutdown units
 * through udev, and orders them only against Pacemaker.
 */
import { writeFiles } from './files.ts'
import type { NodeRepair } from './repair.ts'
import { runOn } from './steps.ts'

const UNITS = '/etc/systemd/system'

/**
 * This unit also disconnects volumes in use. Their primary then outdates its peers and keeps
 * quorum, so that later writes exist on one node only. No order makes that safe, because a guest
 * can ignore the power button.
 */
const DISCONNECT_UNIT = 'drbd-graceful-disconnect.service'

/** For the unit that takes unused volumes down, under its current and its former name. */
export const DRBD_DROP_INS: readonly string[] = [
  'drbd-graceful-down',
  'drbd-graceful-shutdown',
].map((unit) => `${UNITS}/${unit}.service.d/10-keelson.conf`)

const ORDER = `# Units stop in reverse order: the guests and the agent, then DRBD, then the network.
[Unit]
Before=libvirt-guests.service virt-guest-shutdown.target keelson-agent.service
After=network.target network-online.target openvswitch-switch.service
`

/** Also applies to nodes without these units, which a package upgrade can add at any time. */
export const drbdShutdownOrder: NodeRepair = {
  summary: 'stop guests before DRBD at shutdown',
  when: 'before-agent',

  async isNeeded(host) {
    const conditions = [
      ...DRBD_DROP_INS.map((path) => `[ -e ${path} ]`),
      `[ ${UNITS}/${DISCONNECT_UNIT} -ef /dev/null ]`,
    ]

    return (await host.run(`${conditions.join(' && ')} || echo needed`)).includes('needed')
  },

  async apply(host) {
    await writeFiles(
      host,
      DRBD_DROP_INS.map((path) => ({ path, content: ORDER, mode: '644' })),
    )

    // Stopping the unit would disconnect all volumes. Once masked, it has no stop command.
    await runOn(
      host,
      `ln -sf /dev/null ${UNITS}/${DISCONNECT_UNIT}
      systemctl daemon-reload
      sync ${UNITS}`,
    )
  },
}
