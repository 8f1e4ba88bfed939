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

/** The Open vSwitch whose database listens at `socket`. */
export function openVmSwitchPorts(runner: CommandRunner, socket: string): VmSwitchPorts {
  async function runVsctl(
    commands: readonly string[][],
    signal: AbortSignal,
    waitsForSwitch = false,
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
      // The userspace datapath keeps reading a restarted VM's old link unless ovs-vswitchd sees
      // the port removed. A daemon that is down has no old link, so a timeout is harmless.
      const removals = interfaces.map((nic) => ['--if-exists', 'del-port', tapDeviceName(nic)])
      await runVsctl(removals, signal, true).catch(() => signal.throwIfAborted())

      const commands = interfaces.flatMap((nic) => {
        const link = tapDeviceName(nic)
        const id = `external_ids:iface-id=${JSON.stringify(nic.port)}`
        return [
          ['--if-exists', 'del-port', link],
          ['add-port', nic.bridge, link],
          ...(nic.port === '' ? [] : [['set', 'Interface', link, id]]),
        ]
      })

      return runVsctl(commands, signal)
    },
    async setUp(interfaces, signal) {
      // The userspace datapath reads a new device's flags, and later writes them back with PROMISC.
      // If libvirt sets the device up in between, that sets it down again.
      const links = interfaces.map(tapDeviceName)
      const untilOpened = links.map((link) => ['wait-until', 'Interface', link, 'ofport>0'])

      // A daemon that is down reads the final flags when it starts.
      await runVsctl(untilOpened, signal).catch(() => signal.throwIfAborted())

      for (const link of links) {
        // The device is gone if the guest has stopped already.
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
