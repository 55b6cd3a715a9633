"""client.py URL IMAGE: runs, scales and removes an LRP with the generated client. It prints a line for each step."""
import ssl
import sys
import time

from skep_client import Client
from skep_client.api.instances import list_instances
from skep_client.api.lrps import desire_lrp, get_lrp, remove_lrp, update_lrp
from skep_client.models import DesiredLrpSpecInput, DesiredLrpUpdateInput, ErrorAnswer, RunActionInput

url, image = sys.argv[1:]
tls = ssl.create_default_context(cafile='ca.pem')
tls.load_cert_chain('certificate.pem', 'key.pem')
client = Client(base_url=url, verify_ssl=tls, raise_on_unexpected_status=True)


def must(answer):
    if isinstance(answer, ErrorAnswer):
        sys.exit(answer.error.message)
    return answer


def wait_until(step, is_done):
    deadline = time.monotonic() + 120
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f'not after 120 s: {step}')
        time.sleep(0.5)
    print(step, flush=True)


def ready():
    return must(get_lrp.sync('made', client=client)).counts.ready


def is_gone():
    answer = get_lrp.sync('made', client=client)
    rows = must(list_instances.sync(client=client, guid='made')).rows
    return isinstance(answer, ErrorAnswer) and answer.error.code == 'ResourceNotFound' and rows == []


action = RunActionInput(kind='run', args=['sleep', '100000'])
spec = DesiredLrpSpecInput(guid='made', image=image, action=action, memory_mb=16, stop_grace_ms=0)
must(desire_lrp.sync(client=client, body=spec))
wait_until('runs', lambda: ready() == 1)
must(update_lrp.sync('made', client=client, body=DesiredLrpUpdateInput(instances=3)))
wait_until('scales', lambda: ready() == 3)
must(remove_lrp.sync('made', client=client))
wait_until('removes', is_gone)
