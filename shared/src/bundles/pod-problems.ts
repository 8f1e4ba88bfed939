/** Finds the pod that keeps a component from working. Flux reports only a timeout, and late. */
import type { KubeObject } from './flux.ts'

/** Why a pod does not run. */
export interface PodProblem {
  readonly message: string
  /** False for an unschedulable pod, which often only waits for a node or a volume. */
  readonly isFailure: boolean
}

interface Exit {
  readonly exitCode: number
  readonly reason?: string
}

interface ContainerStatus {
  readonly name: string
  readonly image: string
  readonly state?: {
    readonly waiting?: { readonly reason?: string; readonly message?: string }
    readonly terminated?: Exit
  }
  readonly lastState?: { readonly terminated?: Exit }
}

const IMAGE_ERRORS = ['ErrImagePull', 'ErrImageNeverPull', 'ImagePullBackOff', 'InvalidImageName']
const START_ERRORS = ['CreateContainerConfigError', 'CreateContainerError', 'RunContainerError']

/** The first problem of these pods, preferring failures. Ignores pods that have ended. */
export function findPodProblem(pods: readonly KubeObject[]): PodProblem | undefined {
  const problems = pods
    .filter(({ metadata }) => !('deletionTimestamp' in metadata))
    .filter(({ status }) => ['Pending', 'Running'].includes(status?.phase))
    .flatMap(problemsOf)

  return problems.find(({ isFailure }) => isFailure) ?? problems[0]
}

function problemsOf({ metadata, status }: KubeObject): readonly PodProblem[] {
  const pod = `pod ${metadata.namespace}/${metadata.name}`
  const { conditions = [], containerStatuses = [], initContainerStatuses = [] } = status
  for (const { message, reason } of conditions) {
    if (reason === 'Unschedulable') {
      return [{ message: `${pod} fits no node: ${message}`, isFailure: false }]
    }
  }

  return [...initContainerStatuses, ...containerStatuses].flatMap((container) => {
    const failure = containerFailure(container)
    return failure ? { message: `${pod}: ${failure}`, isFailure: true } : []
  })
}

function containerFailure({ image, lastState, name, state }: ContainerStatus): string | undefined {
  const { message = '', reason = '' } = state?.waiting ?? {}
  if (IMAGE_ERRORS.includes(reason)) return `cannot pull image ${image}: ${message}`
  if (START_ERRORS.includes(reason)) return `container ${name} cannot start: ${message}`

  const isLooping = reason === 'CrashLoopBackOff'
  const exit = isLooping ? lastState?.terminated : state?.terminated
  if (!exit || (exit.exitCode === 0 && !isLooping)) return undefined
  if (exit.reason === 'OOMKilled') return `container ${name} runs out of memory`
  return `container ${name} exits with code ${exit.exitCode}; see its log`
}
