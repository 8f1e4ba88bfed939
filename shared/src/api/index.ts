/**
 * The generated protobuf API, for the coordinator's services and their clients. Other code uses the
 * domain types in `model`.
 */

export {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthCheckResponse_ServingStatus,
  HealthService,
} from '../gen/grpc/health/v1/health.ts'
export {
  ServerReflectionRequest,
  ServerReflectionResponse,
  ServerReflectionService,
} from '../gen/grpc/reflection/v1/reflection.ts'
export {
  AgentServiceService,
  EnrollmentServiceService,
  EnrollRequest,
  EnrollResponse,
  Heartbeat,
  ImportWrite,
  ImportWriteResult,
  RenewCertificateRequest,
  RenewCertificateResponse,
  SessionRequest,
  SessionResponse,
} from '../gen/keelson/agent/v1/agent.ts'
export * from '../gen/keelson/coordinator/v1/coordinator.ts'
export {
  BmcCommand,
  BmcResult,
  FencerBmc,
  FencerHello,
  FencerServiceService,
  ServeBmcsRequest,
  ServeBmcsResponse,
} from '../gen/keelson/fencer/v1/fencer.ts'
export {
  AnswerQuestionsRequest,
  AnswerQuestionsResponse,
  AppRestore,
  AppRestoreResult,
  ControllerFailure,
  LayerRefusal,
  LayerServiceService,
  ReportAppRequest,
  ReportAppRestoresRequest,
} from '../gen/keelson/layer/v1/layer.ts'
// The generator repeats these helpers in every file; naming one set settles which is meant.
export {
  type DeepPartial,
  type Exact,
  type MessageFns,
  protobufFileName,
  protobufPackage,
} from '../gen/keelson/v1/common.ts'
export * from '../gen/public-api.ts'
export * from './enum-labels.ts'
