/** Imports one VM or all VMs from a Proxmox or libvirt server over SSH. */
import { ClusterServiceService, type Network } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, localName, scopeOf } from '@keelson/shared/model'
import { exitCodeForError } from '../../../../errors/index.ts'
import { listAll } from '../../../../noun/index.ts'
import { connectHost, parseSshAddress } from '../../../../servers/index.ts'
import type { Session } from '../../../../verb/index.ts'
import { cloudInitOf } from '../../../cloud-init/index.ts'
import type { ImportFlags } from '../spec.ts'
import { detectServer, findListedVm, importedName } from './connect.ts'
import { importVm } from './import-vm.ts'
import type { ImportContext } from './plan.ts'
import { type ImportReport, reportView } from './report.ts'

/** Without a name, imports every VM that it can, and exits with the code of the first failure. */
export async function importFromServer(
  session: Session,
  name: string | undefined,
  flags: ImportFlags,
): Promise<void> {
  const address = parseSshAddress(flags.from)
  const cloudInit = await cloudInitOf(session.terminal.directory, flags)
  const tenant = flags.tenant || scopeOf(name ?? '') || (await ownTenant(session))
  const networks = await usableNetworks(session, tenant)
  using stack = new DisposableStack()
  const host = stack.adopt(await connectHost(session, address, flags), (one) => one.close())
  const server = await detectServer(host)
  const context: ImportContext = { session, flags, host, server, tenant, networks, cloudInit }
  const all = await server.list()
  if (all.length === 0) throw new KeelsonError('NOT_FOUND', `${address.host} has no VMs`)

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

  await session.print(reportView(reports, flags.all))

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
