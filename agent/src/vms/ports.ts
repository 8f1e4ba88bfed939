/**
 * Attaches VM tap devices to Open vSwitch bridges. The port is added before libvirt creates the
 * device, so the switch picks it up when it appears, and again after a restart.
 */
import { access } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, findTool } from '@keelson/shared/exec'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { tapDeviceName } from './libvirt/index.ts'

/** The VM ports of a node's switch. */
export interface VmSwitchPorts {
  /** Adds a switch port for each interface. Throws UNAVAILABLE while a bridge is missing. */
  plug(interfaces: readonly InterfaceSpec[], signal: AbortSignal): Promise<void>
  /** Sets the tap devices up, once libvirt has created them and the switch has opened them. */
  setUp(interfaces: readonly InterfaceSpec[], signal: AbortSignal): Promise<void>
  /** Removes the switch ports of these tap devices, if they exist. */
  unplug(links: readonly string[], signal: AbortSignal): Promise<void>
}

const TIMEOUT_MS = 15_000

/** Manages the ports for VM tap devices on the Open vSwitch whose database listens at `socket`. */
export function openVmSwitchPorts(runner: CommandRunner, socket: string): VmSwitchPorts {
  /**
   * Runs the commands in one ovs-vsctl transaction, and throws UNAVAILABLE if it fails. With
   * `waitsForSwitch`, also waits until ovs-vswitchd has applied them.
   */
  async function runVsctl(
    commands: readonly string[][],
    signal: AbortSignal,
    { waitsForSwitch = false } = {},
  ): Promise<void> {
    if (commands.length === 0) return

    const options = [
      `--db=unix:${socket}`,
      '--timeout=10',
      ...(waitsForSwitch ? [] : ['--no-wait']),
    ]

    const args = [...options, ...commands.flatMap((command) => ['--', ...command])]
    const command = { file: 'ovs-vsctl', args, timeoutMs: TIMEOUT_MS, signal }
    const { exitCode, stderr } = await runner.run({ ...command, acceptExitCodes: [0, 1] })
    if (exitCode !== 0) throw new KeelsonError('UNAVAILABLE', stderr.trim())
  }

  return {
    async plug(interfaces, signal) {
      // First remove any old ports, and wait for ovs-vswitchd. Otherwise its userspace datapath
      // would keep reading a restarted VM's old tap device. A timeout is harmless, because a daemon
      // that is down has no device open.
      const removals = interfaces.map((nic) => ['--if-exists', 'del-port', tapDeviceName(nic)])
      await runVsctl(removals, signal, { waitsForSwitch: true }).catch(() =>
        signal.throwIfAborted(),
      )

      const commands = interfaces.flatMap((nic) => {
        const link = tapDeviceName(nic)
        const ovnPortId = `external_ids:iface-id=${JSON.stringify(nic.port)}`
        const isOnPlainBridge = nic.port === ''
        return [
          // Repeated, because a failure of the removal above is ignored.
          ['--if-exists', 'del-port', link],
          ['add-port', nic.bridge, link],
          ...(isOnPlainBridge ? [] : [['set', 'Interface', link, ovnPortId]]),
        ]
      })

      return runVsctl(commands, signal)
    },
    async setUp(interfaces, signal) {
      // The userspace datapath reads a new device's flags, and later writes them back with PROMISC.
      // If libvirt brings the device up in between, that write takes it down again. So wait until
      // the switch has opened each device, and then bring it up.
      const links = interfaces.map(tapDeviceName)
      const untilOpened = links.map((link) => ['wait-until', 'Interface', link, 'ofport>0'])

      // A timeout is harmless: an ovs-vswitchd that is down reads the final flags when it starts.
      await runVsctl(untilOpened, signal).catch(() => signal.throwIfAborted())

      for (const link of links) {
        // Exit code 1 is accepted, because the device is gone if the guest has already stopped.
        const args = ['link', 'set', link, 'up']
        await runner.run({
          file: 'ip',
          args,
          timeoutMs: TIMEOUT_MS,
          signal,
          acceptExitCodes: [0, 1],
        })
      }
    },
    async unplug(links, signal) {
      if (links.length === 0 || !(await findTool('ovs-vsctl'))) return

      await runVsctl(
        links.map((link) => ['--if-exists', 'del-port', link]),
        signal,
      )
    },
  }
}

/** The interfaces' bridges that are Linux bridges, to which libvirt attaches tap devices itself. */
export async function findKernelBridges(
  interfaces: readonly InterfaceSpec[],
  sysroot: string,
): Promise<ReadonlySet<string>> {
  const names = [...new Set(interfaces.map(({ bridge }) => bridge))]
  const isKernelBridge = await Promise.all(
    names.map((name) =>
      access(join(sysroot, 'sys/class/net', name, 'bridge')).then(
        () => true,
        () => false,
      ),
    ),
  )

  return new Set(names.filter((_, index) => isKernelBridge[index]))
}
