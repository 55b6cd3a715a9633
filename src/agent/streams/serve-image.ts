/** Handles image requests by calling the engine or a registry. */
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { Runtime } from '../runtime.ts';

type Request = Extract<StreamRequest, { kind: 'images' | 'removeImage' | 'login' | 'image' | 'imageNews' }>;

export async function answerAboutImages(
  runtime: Runtime,
  request: Request,
  signal: AbortSignal,
): Promise<unknown> {
  switch (request.kind) {
    case 'images':
      return await runtime.images({ signal });
    case 'removeImage':
      return await runtime.removeImage(request.id, { signal });
    case 'login':
      await runtime.testSource(request.source, { signal });
      return {};
    case 'image':
      return request.inRegistry
        ? await runtime.registryImage(request.image, { signal, sources: request.sources })
        : { held: await runtime.heldImage(request.image, { signal }) };
    case 'imageNews':
      return await runtime.imageNews(request, { signal });
  }
}
