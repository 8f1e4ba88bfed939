/** Finds out whether a node can run VMs, and otherwise which package or setting it lacks. */
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isCode } from '@keelson/shared/errors'
import { type CommandRunner, findTool } from '@keelson/shared/exec'
import type { NodeHypervisor } from '@keelson/shared/model'
import { isKvmFault, runTestGuest } from '../processes/index.ts'
import type { DriverContext } from '../reconcile/index.ts'
import { type Libvirt, queryCpuCapabilities } from './libvirt/index.ts'

export interface ProbeDeps {
  readonly runner: CommandRunner
  readonly sysroot: string
  readonly runDirectory: string
}

/** A failing test guest delays the node's VM operations, so it is not repeated often. */
const RETEST_MS = 600_000

type Verdict = Pick<NodeHypervisor, 'accelerator' | 'problem'>

const WORKING: Verdict = { accelerator: 'kvm', problem: '' }
const BROKEN: Verdict = {
  accelerator: 'qemu',
  problem: 'KVM cannot run a test guest; if the node is a VM, enable nested virtualization for it',
}

/** The node gets no new VMs. Existing VMs stay on KVM: a timeout or a full /run proves nothing. */
const UNTESTED: Verdict = {
  accelerator: '',
  problem: "the KVM test guest did not finish; see the agent's log",
}

/** Returns a function that describes the hypervisor, and throws if libvirt cannot run VMs. */
export function createHypervisorProbe(
  libvirt: Libvirt,
  { runDirectory, runner, sysroot }: ProbeDeps,
  { clock, log, signal }: Pick<DriverContext, 'clock' | 'log' | 'signal'>,
): () => Promise<NodeHypervisor> {
  let lastVerdict = UNTESTED
  let retestAt = 0

  /**
   * Runs a tiny test guest to find out whether KVM works. A success is cached for good, and a KVM
   * fault for `RETEST_MS`. Any other failure, such as a timeout, keeps the previous verdict.
   */
  async function testKvm(): Promise<Verdict> {
    if (lastVerdict === WORKING || clock.now() < retestAt) return lastVerdict

    try {
      await runTestGuest('kvm', runDirectory, runner, signal)
      lastVerdict = WORKING
    } catch (err) {
      signal.throwIfAborted()
      log.warn({ err }, 'the KVM test guest failed')
      if (isKvmFault(err)) lastVerdict = BROKEN

      // This includes a BROKEN verdict that an inconclusive retest has left in place.
      if (lastVerdict === BROKEN) retestAt = clock.now() + RETEST_MS
    }

    return lastVerdict
  }

  return async () => {
    const verdict =
      (await libvirt.virtualization(signal)) === 'kvm'
        ? await testKvm()
        : { accelerator: 'qemu', problem: await explainMissingKvm(sysroot) }

    const cpus = await queryCpuCapabilities(libvirt, domainTypeOf(verdict), signal).catch((err) => {
      if (!isCode(err, 'FAILED_PRECONDITION')) throw err

      log.warn({ err }, 'libvirt cannot describe the CPU')
      return { cpuModels: [], cpuFeatures: [] }
    })

    return { ...verdict, ...cpus }
  }
}

/** The libvirt domain type for the node's VMs. An inconclusive KVM test counts as KVM. */
export function domainTypeOf({ accelerator }: Verdict): 'kvm' | 'qemu' {
  return accelerator === 'qemu' ? 'qemu' : 'kvm'
}

/**
 * Tells the administrator what to install or start after libvirt could not be probed. The texts
 * leave out the error's own message, because the agent reconnects whenever this report changes.
 */
export async function explainLibvirtFailure(error: unknown): Promise<string> {
  if ((await findTool('virsh')) === undefined) {
    return 'libvirt is not installed; install libvirt-daemon-system and qemu-system-x86'
  }

  if (isCode(error, 'FAILED_PRECONDITION')) {
    return 'libvirt finds no usable QEMU; install qemu-system-x86'
  }

  return 'libvirt does not respond; install libvirt-daemon-system and start libvirtd'
}

/** Diagnoses from /dev/kvm and the CPU flags why libvirt offers no KVM, and names the remedy. */
async function explainMissingKvm(sysroot: string): Promise<string> {
  const device = await stat(join(sysroot, 'dev/kvm')).catch(() => undefined)
  if (device?.isCharacterDevice()) {
    return 'libvirt cannot use /dev/kvm; give it the group kvm and mode 0660'
  }

  const cpuInfo = await readFile(join(sysroot, 'proc/cpuinfo'), 'utf8').catch(() => '')
  const flags = /^flags\s*:(.*)$/m.exec(cpuInfo)?.[1]?.split(' ') ?? []
  if (flags.includes('vmx')) return 'KVM is not loaded; run modprobe kvm_intel'

  // Unlike vmx, this flag can be present while the firmware disables the feature.
  if (flags.includes('svm')) {
    return 'KVM is not loaded; enable SVM in the firmware and run modprobe kvm_amd'
  }

  return flags.includes('hypervisor')
    ? 'the node is a VM without KVM; enable nested virtualization for it'
    : 'KVM is unavailable; enable Intel VT-x or AMD SVM in the firmware'
}
