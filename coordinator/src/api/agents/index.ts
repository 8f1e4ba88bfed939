/** The services that agents call: enrollment and the session. */
export {
  AGENT_SERVICE,
  agentHandlers,
  forwardedHandlers,
} from './agents.ts'
export { type AgentApiOptions, certificateOwner, enrollmentHandlers } from './enrollment.ts'
