/** Prints the warnings that apply whichever command makes a call, including `apply`. */
import type { Deletions, Effects, UpdateVirtualMachineResponse } from '@keelson/shared/api'
import type { Client } from './client.ts'

interface DeletingResponse {
  readonly deletions?: Deletions | undefined
  readonly volume?: unknown
  readonly virtualMachine?: unknown
  readonly warnings?: unknown
}

/** The same client, which reports side effects, and VM changes that do not apply yet. */
export function withWarnings(client: Client, warn: (line: string) => void): Client {
  // Some commands make a dry run before the real call.
  const shown = new Set<string>()

  return {
    ...client,
    async call(method, request, timeoutMs) {
      const response = await client.call(method, request, timeoutMs)
      const verb = (request as { readonly dryRun?: boolean }).dryRun
        ? 'would also delete'
        : 'also deletes'

      for (const subject of unmentioned(response as DeletingResponse)) {
        if (!shown.has(subject)) warn(`this ${verb} ${subject}`)

        shown.add(subject)
      }

      for (const { message } of (response as { effects?: Effects }).effects?.items ?? []) {
        if (!shown.has(message)) warn(message)

        shown.add(message)
      }

      if (method.path.endsWith('/UpdateVirtualMachine')) {
        const { virtualMachine, warning } = response as UpdateVirtualMachineResponse
        for (const line of warning?.split('\n') ?? []) {
          warn(`vm/${virtualMachine?.meta?.name}: ${line}`)
        }
      }

      return response
    },
  }
}

/** Commands on a volume or VM name their volumes themselves, and migrations their snapshots. */
function unmentioned({ deletions, virtualMachine, volume, warnings }: DeletingResponse): string[] {
  if (!deletions || warnings) return []

  const volumes = volume || virtualMachine ? [] : deletions.volumes
  return [
    ...volumes.map((name) => `volume/${name}`),
    ...deletions.snapshots.map((name) => `snapshot/${name}`),
  ]
}
