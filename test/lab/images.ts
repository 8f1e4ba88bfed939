/** What the guests boot from. The scripts in image/ build it; see there. */
import { execFile, execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const run = promisify(execFile)
const IMAGE = fileURLToPath(new URL('image/', import.meta.url))

/**
 * What is installed: the lab's own small system with the agent, the same with all that runs pods,
 * with libvirt, with both, with OVN, with fio and mdadm or with encryption tools, or Debian before
 * it has an agent.
 */
export type ImageKind =
  | 'agent'
  | 'encryption'
  | 'fresh'
  | 'kubelet'
  | 'kubevirt'
  | 'machines'
  | 'networks'
  | 'platform'
  | 'server'
  | 'tools'

/** Files that every guest of a lab shares; none is ever written to. */
export interface Images {
  /** Directory for what takes long to make; what is not touched for two weeks goes. */
  readonly cache: string
  readonly kernel: string
  readonly initrd: string
  /** Read-only file systems by disk serial; the guest stacks them in the order of the serials. */
  readonly layers: Readonly<Record<string, string>>
  /** What hosts have of the project, the only part that changes all the time. */
  readonly project: string
}

/**
 * Builds what is missing, and puts the project as it is now into the file `project`. The first time
 * takes minutes and needs root and Debian's mirrors; afterwards it is a second.
 */
export async function prepareImages(project: string, kind: ImageKind): Promise<Images> {
  const options = kind === 'agent' ? [] : [`--${kind}`]
  // A fresh server gets everything over SSH.
  const packing = kind === 'fresh' ? run('truncate', ['-s', '1M', project]) : packProject(project)
  const [{ stdout }] = await Promise.all([run(`${IMAGE}build`, options), packing])
  const { cache, kernel, initrd, ...layers } = Object.fromEntries(
    stdout
      .trim()
      .split('\n')
      .map((line) => line.split('=') as [string, string]),
  )
  if (!cache || !kernel || !initrd) throw new Error(`no images in:\n${stdout}`)
  return { cache, kernel, initrd, layers, project }
}

/** Packs the project as it is now into a file; guests see it from their next boot on. */
export async function packProject(file: string): Promise<void> {
  await run(`${IMAGE}project-layer`, [file])
}

/** Path of a raw Debian disk image with cloud-init, which the first call builds. */
export function cloudGuestImage(): string {
  return execFileSync(`${import.meta.dirname}/image/cloud-guest`, { encoding: 'utf8' }).trim()
}
