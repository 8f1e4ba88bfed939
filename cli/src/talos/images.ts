/** Builds Image Factory schematics, and chooses the installer image for an upgrade. Pure. */
import { createHash } from 'node:crypto'
import { refusePrecondition } from '@keelson/shared/errors'
import { stringify } from 'yaml'
import { usageError } from '../errors/index.ts'
import type { TalosMachine } from './machine.ts'
import { parseTalosVersion, type TalosVersion } from './versions.ts'

/** The public Image Factory. */
export const IMAGE_FACTORY = 'factory.talos.dev'
/** Extensions without which a node cannot open its volumes. */
const STORAGE_EXTENSIONS = ['drbd', 'zfs']

/** The description of a Talos image. */
export interface Schematic {
  readonly content: object
  /** In the Image Factory's canonical form, whose SHA-256 is the ID. */
  readonly yaml: string
  readonly id: string
}

/** The schematic with these extensions, such as "siderolabs/drbd". */
export function schematicOf(extensions: readonly string[]): Schematic {
  const invalid = extensions.find((name) => !/^[a-z][\w.-]*\/[\w.-]+$/.test(name))
  if (invalid !== undefined) {
    throw usageError(`"${invalid}" is not an extension name, such as siderolabs/intel-ucode`)
  }

  const officialExtensions = [...new Set(extensions)].sort()
  const content = {
    customization: extensions.length > 0 ? { systemExtensions: { officialExtensions } } : {},
  }

  const yaml = stringify(content, { indent: 4 })
  return { content, yaml, id: createHash('sha256').update(yaml).digest('hex') }
}

/** Throws INVALID_ARGUMENT unless the text is a schematic ID. */
export function parseSchematicId(text: string): string {
  if (/^[\da-f]{64}$/.test(text)) return text
  throw usageError(`"${text}" is not a schematic ID, which has 64 hexadecimal digits`)
}

/** An installer image. */
export interface Installer {
  readonly image: string
  readonly version: TalosVersion
  /** Undefined if it is not from an Image Factory. */
  readonly schematic: string | undefined
}

/** Throws INVALID_ARGUMENT unless the image's tag is a supported Talos version. */
export function parseInstaller(image: string): Installer {
  const tag = /^[^\s@]+:([^\s/:@]+)(@sha256:[\da-f]{64})?$/.exec(image)?.[1]
  if (!tag) throw usageError(`"${image}" is not an image with a Talos version as its tag`)
  return { image, version: parseTalosVersion(tag), schematic: /\/([\da-f]{64}):/.exec(image)?.[1] }
}

/** What an upgrade changes. The node keeps what is undefined. */
export interface UpgradeChoice {
  readonly talosVersion: TalosVersion | undefined
  readonly schematic: string | undefined
  readonly image: Installer | undefined
}

/** Throws FAILED_PRECONDITION if the node would skip a minor version or lose its extensions. */
export function chooseInstaller(machine: TalosMachine, choice: UpgradeChoice): Installer {
  const installer = choice.image ?? factoryInstaller(machine, choice)
  const [from, to] = [machine.version, installer.version]
  if (Math.abs(to.minor - from.minor) > 1) {
    refusePrecondition(
      `cannot go from ${from.tag} to ${to.tag}; change one minor version at a time`,
    )
  }

  const known = knownExtensions(installer)
  const lost = known ? lostExtensions(machine, known) : []
  if (lost.length > 0) {
    refusePrecondition(`${installer.image} lacks the node's extension ${lost.join(' and ')}`)
  }

  return installer
}

function factoryInstaller(machine: TalosMachine, choice: UpgradeChoice): Installer {
  const { extensions, factory = IMAGE_FACTORY, platform, secureBoot } = machine
  const schematic = choice.schematic ?? machine.schematic
  if (schematic === undefined && extensions.length > 0) {
    refusePrecondition(
      'its image is not from the Image Factory; keep its extensions with --image or --schematic',
    )
  }

  const flavor = `${platform}-installer${secureBoot ? '-secureboot' : ''}`
  const { tag } = choice.talosVersion ?? machine.version
  return parseInstaller(`${factory}/${flavor}/${schematic ?? schematicOf([]).id}:${tag}`)
}

/** A schematic ID is a hash, so only a few images can be recognized before they boot. */
function knownExtensions({ image, schematic }: Installer): readonly string[] | undefined {
  if (image.includes('siderolabs/installer:')) return []
  return [[], ['drbd'], ['zfs']].find(
    (names) => schematicOf(names.map((name) => `siderolabs/${name}`)).id === schematic,
  )
}

/** The node's storage extensions that are not among `next`. */
export function lostExtensions({ extensions }: TalosMachine, next: readonly string[]): string[] {
  return STORAGE_EXTENSIONS.filter((name) => extensions.includes(name) && !next.includes(name))
}

/** Whether the node runs the installer's version and schematic. */
export function runsInstaller(machine: TalosMachine, { schematic, version }: Installer): boolean {
  if (machine.version.tag !== version.tag) return false
  return schematic === undefined || schematic === machine.schematic
}

/** Throws FAILED_PRECONDITION unless the node has these extensions, such as "siderolabs/drbd". */
export function requireExtensions({ extensions }: TalosMachine, needed: readonly string[]): void {
  const missing = needed.filter((name) => !extensions.includes(name.replace('siderolabs/', '')))
  if (missing.length === 0) return

  const kept = extensions.length > 0 ? `, and keep ${extensions.join(', ')} in the schematic` : ''
  refusePrecondition(
    `its image lacks ${missing.join(' and ')}; use talos schematic render and talos upgrade${kept}`,
  )
}
