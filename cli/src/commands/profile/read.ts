/** Loads hardware profiles from files and from the cluster, and resolves their inheritance. */
import { resolve } from 'node:path'
import {
  type HardwareProfile,
  HardwareProfileServiceService,
  ListHardwareProfilesRequest,
} from '@keelson/shared/api'
import type { HardwareProfileSpec } from '@keelson/shared/model'
import {
  checkProfileFile,
  type ProfileFile,
  type ResolvedProfile,
  resolveProfile,
} from '@keelson/shared/profiles'
import { type Client, listPages } from '../../client/index.ts'
import { readDocument } from '../../files/index.ts'
import type { Session } from '../../verb/index.ts'
import { decodeProfileSpec } from './kind.ts'

/** Reads a profile; INVALID_ARGUMENT with every mistake in it. */
export async function readProfileFile({ terminal }: Session, file: string): Promise<ProfileFile> {
  const document = await readDocument(
    resolve(terminal.directory, file),
    file,
    (value, text, section) => (section === 'labels' || section === 'metadata' ? text : value),
  )

  return checkProfileFile(document, file)
}

/** Every profile that was created, then those of the library. */
export async function listProfiles(
  client: Client,
  filter: { readonly labelSelector?: string; readonly nameFilter?: string } = {},
): Promise<readonly HardwareProfile[]> {
  const { labelSelector = '', nameFilter = '' } = filter
  const { first, items } = await listPages(
    (pageSize, pageToken) =>
      client.call(
        HardwareProfileServiceService.listHardwareProfiles,
        ListHardwareProfilesRequest.fromPartial({ labelSelector, nameFilter, pageSize, pageToken }),
      ),
    (page) => page.hardwareProfiles,
  )

  const library = first.library.filter(({ meta }) => meta?.name.includes(nameFilter))
  return [...items, ...(labelSelector === '' ? library : [])]
}

/** All profiles by name, and `own` in place of the one of its name. */
export async function readSpecs(
  client: Client,
  own?: ProfileFile,
): Promise<ReadonlyMap<string, HardwareProfileSpec>> {
  const known = (await listProfiles(client)).map(
    (profile) => [profile.meta?.name ?? '', decodeProfileSpec(profile)] as const,
  )

  return new Map([...known, ...(own ? [[own.name, own.spec] as const] : [])])
}

/** One of them with what it inherits. Raises what `resolveProfile` raises. */
export function resolveProfileInheritance(
  specs: ReadonlyMap<string, HardwareProfileSpec>,
  name: string,
): ResolvedProfile {
  return resolveProfile(name, (one) => specs.get(one))
}
