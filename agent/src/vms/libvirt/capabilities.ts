/** Asks libvirt which accelerator, CPU models and CPU features a node can give its guests. */
import type { Libvirt } from './client.ts'
import { attributeAt, escapeXml, findAll, parseRoot, textAt, type XmlElement } from './xml.ts'

/** libvirt's domain type: "qemu" is emulation. */
export type Accelerator = 'kvm' | 'qemu'

/** The CPUs that guests can have, in libvirt's names. */
export interface CpuCapabilities {
  readonly cpuModels: readonly string[]
  readonly cpuFeatures: readonly string[]
}

/** Asks libvirt which CPU models guests can use on this node, and which features host-model has. */
export async function queryCpuCapabilities(
  libvirt: Libvirt,
  accelerator: Accelerator,
  signal: AbortSignal,
): Promise<CpuCapabilities> {
  const xml = await libvirt.query(signal, ['domcapabilities', ...selectHypervisor(accelerator)])
  const root = parseRoot(xml)
  const usable = findAll(root, 'cpu/mode/model').filter(
    (model) => model.attributes.usable === 'yes',
  )

  const hostModel = findAll(root, 'cpu/mode').find((mode) => mode.attributes.name === 'host-model')
  return {
    cpuModels: usable.map(({ text }) => text).sort(),
    cpuFeatures: await expandFeatures(libvirt, hostModel, accelerator, signal),
  }
}

/** The CPU features of a running guest; empty for host-passthrough, which lists none. */
export async function queryGuestFeatures(
  libvirt: Libvirt,
  uid: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const domain = parseRoot(await libvirt.query(signal, ['dumpxml', uid]))
  if (attributeAt(domain, 'cpu', 'mode') !== 'custom') return []

  const accelerator = domain.attributes.type === 'kvm' ? 'kvm' : 'qemu'
  return expandFeatures(libvirt, findAll(domain, 'cpu')[0], accelerator, signal)
}

function selectHypervisor(accelerator: Accelerator): readonly string[] {
  return ['--machine', 'q35', '--virttype', accelerator]
}

/**
 * Expands a <cpu> element, which names a model plus added or removed features, into the sorted list
 * of all its features. `virsh hypervisor-cpu-baseline` does the expansion when given a single CPU.
 */
async function expandFeatures(
  libvirt: Libvirt,
  cpu: XmlElement | undefined,
  accelerator: Accelerator,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (!cpu || textAt(cpu, 'model') === '') return []

  const exceptions = findAll(cpu, 'feature').map(
    ({ attributes: { name = '', policy = '' } }) =>
      `<feature policy='${escapeXml(policy)}' name='${escapeXml(name)}'/>`,
  )

  const model = `<model>${escapeXml(textAt(cpu, 'model'))}</model>`
  const xml = `<cpu mode='custom' match='exact'>${model}${exceptions.join('')}</cpu>`
  const command = ['hypervisor-cpu-baseline', '--features', ...selectHypervisor(accelerator)]
  return findAll(parseRoot(await libvirt.query(signal, command, xml)), 'feature')
    .flatMap(({ attributes: { name, policy } }) => (name && policy === 'require' ? name : []))
    .sort()
}
