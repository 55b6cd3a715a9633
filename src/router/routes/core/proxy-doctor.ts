/** What the doctor says about the HAProxy of an edge host. */
import { asked, type Check, check, type Found } from '../../../api/status/doctor-shapes.ts';
import { versionIn } from '../../core/running-program.ts';

const id = 'network.haproxy';

/** @param build what `haproxy -vv` prints */
export const proxyCheck = (build: Found<string>): Check =>
  asked(id, build, (text) => {
    const version = versionIn(text);
    if (!/\s\+LUA\b/.test(text)) {
      const what = `HAProxy ${version} has no Lua, so clients may repeat a GET whose instance has failed, and login services do not work`;
      return check(id, 'warn', what, 'install the HAProxy of Debian');
    }
    if (!version.startsWith('2.6.')) return check(id, 'ok', version);
    const what = `with HAProxy ${version}, an answer without Content-Length that is cut looks complete over HTTP/2`;
    const remedy = 'install HAProxy 3, as in Debian 13 or from haproxy.debian.net';
    return check(id, 'warn', what, remedy);
  });
