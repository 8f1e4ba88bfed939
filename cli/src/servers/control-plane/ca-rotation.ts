/** Replaces etcd's CA, so that the keys on a lost server no longer open the store. */
import { issueEtcdCertificate } from '@keelson/shared/pki'
import { systemRng } from '@keelson/shared/runtime'
import type { Session } from '../../verb/index.ts'
import { inParallel, runOn, type StepListener, writeFiles } from '../host/index.ts'
import { createEtcdAuthority, trustBundle } from './etcd-config.ts'
import { restartEtcd } from './etcd-members.ts'
import type { ControlPlaneServer } from './inspect.ts'
import { ETCD_CONFIG } from './layout.ts'

/**
 * Every member trusts the new CA before any uses it. A repeat starts over with yet another CA, and
 * meanwhile trusts all that an interrupted run has left. `servers` are all voters.
 */
export async function rotateEtcdAuthority(
  session: Session,
  servers: readonly ControlPlaneServer[],
  report: StepListener,
): Promise<void> {
  const { clock } = session.terminal
  const next = await createEtcdAuthority(clock)
  const trusted = await inParallel(servers, (server) => runOn(server, `cat ${ETCD_CONFIG}/ca.pem`))

  /** etcd reads its trusted CAs only when it starts. */
  async function trust(content: string, step: string): Promise<void> {
    for (const server of servers) {
      report(server.name, step)
      await writeFiles(server, [{ path: `${ETCD_CONFIG}/ca.pem`, content, mode: '644' }])
      await restartEtcd(session, server, servers)
    }
  }

  await trust(trustBundle(...trusted, next), 'adding the new etcd CA')

  for (const server of servers) {
    report(server.name, 'issuing a certificate from the new CA')
    const keyPem = await runOn(server, `cat ${ETCD_CONFIG}/member.pem`)
    const content = await issueEtcdCertificate(
      next,
      { address: server.address, keyPem },
      { clock, rng: systemRng },
    )

    await writeFiles(server, [
      { path: `${ETCD_CONFIG}/ca.key`, content: next, mode: '600' },
      { path: `${ETCD_CONFIG}/member.pem`, content, mode: '644' },
    ])
  }

  await trust(trustBundle(next), 'removing the old etcd CA')
}
