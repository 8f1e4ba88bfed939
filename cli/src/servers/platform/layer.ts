/** Runs the Kubernetes layer beside a coordinator, and the CSI node plugin in an agent. */
import { ClusterServiceService, Role } from '@keelson/shared/api'
import type { Session } from '../../verb/index.ts'
import { readSystemdFile, runOn, waitFor, writeFiles } from '../host/index.ts'
import { LOCAL_ENDPOINT } from './kubeadm-config.ts'
import { AGENT_CSI_DROP_IN, CONFIG, KUBECTL } from './layout.ts'
import { LAYER_NAMESPACE, LAYER_SECRET } from './manifests.ts'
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

/** Undefined until Kubernetes has filled the Secret. */
async function readLayerKubeconfig(server: PlatformServer): Promise<string | undefined> {
  const { data } = JSON.parse(
    await runOn(server, `${KUBECTL} -n ${LAYER_NAMESPACE} get secret ${LAYER_SECRET} -o json`),
  )
  if (!data?.token) return undefined

  const name = 'local'
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [
      {
        name,
        cluster: {
          server: `https://${LOCAL_ENDPOINT}`,
          'certificate-authority-data': data['ca.crt'],
        },
      },
    ],
    users: [{ name, user: { token: atob(data.token) } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  })
}

/** Gives a control plane node's layer its credentials for both clusters, and starts it. */
export async function startLayer(session: Session, server: PlatformServer): Promise<void> {
  const stored = await runOn(
    server,
    `getent passwd ${LAYER_SERVICE} >/dev/null ||
      useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin ${LAYER_SERVICE}
    [ ! -e ${TOKEN_FILE} ] || cat ${TOKEN_FILE}`,
  )

  const files = {
    [`${CONFIG}/layer/kubeconfig`]: await waitFor(session, "the layer's service account", () =>
      readLayerKubeconfig(server),
    ),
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
    systemctl enable -q keelson-kubernetes-backup`,
  )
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
