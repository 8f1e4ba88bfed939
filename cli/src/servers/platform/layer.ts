/** Runs the Kubernetes layer beside a coordinator, and the CSI node plugin in an agent. */
import { ClusterServiceService, Role } from '@keelson/shared/api'
import type { Session } from '../../verb/index.ts'
import { readSystemdFile, runOn, waitFor, writeFiles } from '../host/index.ts'
import { AGENT_CSI_DROP_IN, CONFIG, KUBECTL } from './layout.ts'
import { LAYER_NAMESPACE } from './manifests.ts'
import type { PlatformServer } from './survey.ts'

/** The layer's systemd unit and system user. */
export const LAYER_SERVICE = 'keelson-kubernetes'
const TOKEN_FILE = `${CONFIG}/layer/token`

function layerUser(node: string): string {
  return `platform-${node}`
}

/** Revokes the API tokens that were issued for a node's layer. */
export async function revokeLayerTokens(session: Session, node: string): Promise<void> {
  const client = await session.client()
  const { userTokens } = await client.call(ClusterServiceService.listUserTokens, {})

  for (const { id, role, user } of userTokens) {
    if (user === layerUser(node) && role === Role.ROLE_KUBERNETES) {
      await client.call(ClusterServiceService.deleteUserToken, { id, dryRun: false })
    }
  }
}

async function issueLayerToken(session: Session, node: string): Promise<string> {
  // An interrupted run may have issued one that never reached the server.
  await revokeLayerTokens(session, node)

  const client = await session.client()
  const request = {
    user: layerUser(node),
    role: Role.ROLE_KUBERNETES,
    tenant: '',
    validForSeconds: 0,
    dryRun: false,
  }

  return (await client.call(ClusterServiceService.createUserToken, request)).token
}

/** Gives a control plane node's layer its token for Keelson, and starts it. */
export async function startLayer(session: Session, server: PlatformServer): Promise<void> {
  const stored = await runOn(
    server,
    `getent passwd ${LAYER_SERVICE} >/dev/null ||
      useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin ${LAYER_SERVICE}
    [ ! -e ${TOKEN_FILE} ] || cat ${TOKEN_FILE}`,
  )

  const files = {
    [`${CONFIG}/layer/ca.pem`]: (await session.target()).authorityPem,
    [TOKEN_FILE]: stored || (await issueLayerToken(session, server.name)),
  }

  await writeFiles(
    server,
    Object.entries(files).map(([path, content]) => ({
      path,
      content,
      mode: '640',
      group: LAYER_SERVICE,
    })),
  )
  await runOn(
    server,
    `systemctl enable -q --now ${LAYER_SERVICE} keelson-kubernetes-certificates.timer
    systemctl enable -q keelson-kubernetes-backup
    grep -q client-certificate-data ${CONFIG}/layer/kubeconfig || systemctl restart ${LAYER_SERVICE}`,
  )
}

/** Revokes the token that never expired, which 0.5.0 gave the layers, and its backups have. */
export async function deleteLayerSecret(session: Session, server: PlatformServer): Promise<void> {
  const command = `${KUBECTL} -n ${LAYER_NAMESPACE} delete secret keelson-kubernetes-token --ignore-not-found`
  await waitFor(session, 'the API server', () => runOn(server, command))
}

/** Restarts the agent unless it serves the plugin already. Its VMs and volumes keep running. */
export async function enableNodePlugin(server: PlatformServer): Promise<void> {
  const content = await readSystemdFile('kubernetes/keelson-agent-csi.conf')
  await writeFiles(server, [{ path: AGENT_CSI_DROP_IN, content, mode: '644' }])
  await runOn(
    server,
    `! grep -qs csi-socket /proc/$(systemctl show -P MainPID keelson-agent)/cmdline || exit 0
    systemctl daemon-reload
    systemctl restart keelson-agent`,
  )
}
