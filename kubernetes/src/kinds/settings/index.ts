/**
 * Reads the cluster-wide settings that the Helm chart or an administrator writes to a ConfigMap.
 */
import { CONFIG_MAPS, type KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

/** The ConfigMap is polled at this interval, so that the layer need not cache all ConfigMaps. */
export const SETTINGS_POLL_MS = 10_000

export interface ConfigMap extends KubeObject {
  readonly data?: Readonly<Record<string, string>>
}

/** The current settings; empty if the ConfigMap does not exist. */
export async function readSettings(
  api: ControllerContext['api'],
): Promise<Readonly<Record<string, string>>> {
  return (await api.get<ConfigMap>(CONFIG_MAPS, 'keelson-csi/keelson-apps'))?.data ?? {}
}
