# The image of docs/guide/tutorial.md, whose first step builds the package that it installs.

FROM python:3.15-slim
COPY --from=wheels . /tmp/wheels
RUN pip install --no-cache-dir --no-index --find-links /tmp/wheels seafoam \
    && pip install --no-cache-dir "psycopg[binary]"
COPY billing.py .
USER 65534
CMD ["python", "billing.py"]
