/** The admission policies that protect the data of managed apps. */
import { APPS_GROUP, admissionPolicy } from '../apps-group/index.ts'
import type { InstallManifest } from '../installed/index.ts'

const IN_USE = admissionPolicy('keelson-app-in-use', 'Deny', {
  failurePolicy: 'Fail',
  matchConstraints: {
    resourceRules: [
      { apiGroups: [APPS_GROUP], apiVersions: ['*'], operations: ['DELETE'], resources: ['*'] },
    ],
  },
  validations: [
    {
      expression: `oldObject.?status.?neededBy.orValue('') == '' ||
        request.?options.?propagationPolicy.orValue('') == 'Orphan'`,
      messageExpression:
        "'it holds the data of ' + oldObject.status.neededBy + ': delete those first'",
    },
  ],
})

/**
 * COSI's sidecar also removes the finalizers of other drivers' buckets. If their own driver is down
 * at that time, their data is never deleted.
 */
const OWN_BUCKETS = admissionPolicy('keelson-own-buckets', 'Deny', {
  failurePolicy: 'Fail',
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ['objectstorage.k8s.io'],
        apiVersions: ['*'],
        operations: ['UPDATE'],
        resources: ['buckets'],
      },
    ],
  },
  matchConditions: [
    {
      name: 'sidecar',
      expression:
        "request.userInfo.username.matches('^system:serviceaccount:.*:seaweedfs-buckets$')",
    },
  ],
  validations: [
    {
      expression:
        "oldObject.spec.driverName.startsWith(request.userInfo.username.split(':')[2] + '.')",
      message: "the bucket belongs to another tenant's SeaweedFS",
    },
  ],
})

/** The policies and their bindings. */
export const APP_POLICIES: readonly InstallManifest[] = [...IN_USE, ...OWN_BUCKETS]
