/** Imports one VM or all VMs from vSphere, Proxmox or libvirt. */
import { setFlagsFromString } from 'node:v8'
import { ClusterServiceService, type Network } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, localName, scopeOf } from '@keelson/shared/model'
import { exitCodeForError } from '../../../../errors/index.ts'
import { listAll } from '../../../../noun/index.ts'
import type { Session } from '../../../../verb/index.ts'
import { cloudInitOf } from '../../../cloud-init/index.ts'
import type { ImportFlags } from '../spec.ts'
import { connectSource, findListedVm, importedName } from './connect.ts'
import { planEstate } from './fit.ts'
import { importVm } from './import-vm.ts'
import type { ImportContext } from './plan.ts'
import { type ImportReport, reportView } from './report.ts'

/** Without a name, imports every VM that it can, and exits with the code of the first failure. */
export async function importFromServer(
  session: Session,
  name: string | undefined,
  flags: ImportFlags,
): Promise<void> {
  // Otherwise V8 walks the whole heap after every 64 MiB of buffers.
  setFlagsFromString('--external-memory-accounted-in-global-limit')

  const cloudInit = await cloudInitOf(session.terminal.directory, flags)
  const tenant = flags.tenant || scopeOf(name ?? '') || (await ownTenant(session))
  const networks = await usableNetworks(session, tenant)
  await using cleanup = new AsyncDisposableStack()
  const server = await connectSource(session, flags, cleanup)
  const context: ImportContext = { session, flags, server, tenant, networks, cloudInit }
  const all = await server.list()
  if (all.length === 0) throw new KeelsonError('NOT_FOUND', 'the source has no VMs')

  const sources = name === undefined ? all : [findListedVm(all, flags.source ?? localName(name))]
  const reports = sources.map(
    (source): ImportReport => ({
      name: name ?? importedName(source, all),
      source,
      result: 'not imported',
      notKept: [],
      sentBytes: 0,
    }),
  )

  for (const report of reports) {
    try {
      await importVm(context, report)
    } catch (error) {
      const isReported = flags.all || flags.dryRun || report.result === 'imported'
      if (!isReported || session.terminal.signal.aborted) throw error

      report.error = KeelsonError.from(error)

      // Without the source or the cluster, the other VMs would fail too.
      if (report.error.code === 'UNAVAILABLE') throw error
    }

    if (flags.all && !flags.dryRun) session.progress.note(`${report.name}: ${report.result}`)
  }

  const fit = flags.all && flags.dryRun ? await planEstate(context, reports) : undefined
  await session.print(reportView(reports, flags.all, fit))

  const failure = reports.find(({ error }) => error)?.error
  if (failure) session.endWith(exitCodeForError(failure))
}

async function ownTenant(session: Session): Promise<string> {
  const client = await session.client()
  return (await client.call(ClusterServiceService.getIdentity, {})).tenant ?? ''
}

/** An administrator also sees the networks of other tenants, which must not match a bridge. */
async function usableNetworks(session: Session, tenant: string): Promise<Network[]> {
  const { items } = await listAll<Network>(session, 'Network', {})
  const ownerOf = ({ meta }: Network): string => meta?.tenant ?? ''
  return items
    .filter((network) => isWithin(tenant, ownerOf(network)))
    .sort((a, b) => ownerOf(b).length - ownerOf(a).length)
}
