# A web service that is a member: examples/python/fastapi_app.py. From the top of the repository:
#   make wheels && docker build -f examples/deploy/Dockerfile -t shop .

FROM python:3.15-slim
COPY dist/*.whl /tmp/wheels/
RUN pip install --no-cache-dir --no-index --find-links /tmp/wheels seafoam \
    && pip install --no-cache-dir fastapi uvicorn
WORKDIR /app
COPY examples/python/fastapi_app.py .
RUN install -d -o 65534 /var/lib/seafoam
USER 65534
# An empty host means all addresses, IPv4 and IPv6.
CMD ["uvicorn", "fastapi_app:app", "--host", "", "--port", "8000", \
    "--timeout-graceful-shutdown", "5"]
