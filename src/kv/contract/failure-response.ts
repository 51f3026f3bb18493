import type { Failure, FailureResponse, Revision } from './operation-and-query-types.ts';

/** Returns the response of an operation that failed at the current revision of `state`. */
export function failureResponse(state: { readonly revision: Revision }, failure: Failure): FailureResponse {
  return { type: 'failure', revision: state.revision, failure };
}
