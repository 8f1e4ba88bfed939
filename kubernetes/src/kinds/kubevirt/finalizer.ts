/** The finalizer that keeps VMs and disks until their KubeVirt and CDI objects are gone. */
import { finalizerNamed } from '../../api-server/index.ts'

/** VMs and disks remain until their KubeVirt and CDI objects are gone. */
export const { hold, isHeld, letGo } = finalizerNamed('keelson.io/cleanup')
