SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.seafoam_records (
    cluster text NOT NULL,
    name text NOT NULL,
    value text NOT NULL,
    written text NOT NULL
);
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-30	format=1 writes=2 count=1 rows=3hs6phsML8Op994nXWzHtjPJdrGjAQAAAAAAAAAAAAA	1799544648274285/731
shop	claims-41	format=1 writes=2 count=1 rows=qSXcEVdHvVlIj0U02tIOSDfJdrGjAQAAAAAAAAAAAAA	1799544648274285/733
shop	claims-46	format=1 writes=2 count=1 rows=rnsZYYPhIYvqbKuUxml1CEbJdrGjAQAAAAAAAAAAAAA	1799544648274285/737
shop	claims-62	format=1 writes=2 count=1 rows=/kTOIg9cujU3+lLhapKtoEzJdrGjAQAAAAAAAAAAAAA	1799544648274285/739
shop	claims-11	format=1 writes=2 count=1 rows=i17I2vuCm8wcb7+PAhniiVLJdrGjAQAAAAAAAAAAAAA	1799544648274285/741
shop	claims-58	format=1 writes=2 count=1 rows=elIKbs+iFPhMcHpTxX6ZlFvJdrGjAQAAAAAAAAAAAAA	1799544648274285/743
shop	claims-03	format=1 writes=2 count=1 rows=gwroIokt3yYvo+3OL0IUZGPJdrGjAQAAAAAAAAAAAAA	1799544648274285/745
shop	claims-23	format=1 writes=2 count=1 rows=F3EMUh4cGazYIYTqU+wBlWjJdrGjAQAAAAAAAAAAAAA	1799544648274285/747
shop	claims-39	format=1 writes=2 count=1 rows=5+ieJ2404gRW1tW6udjzk3fJdrGjAQAAAAAAAAAAAAA	1799544648274285/749
shop	claims-12	format=1 writes=2 count=1 rows=DFXDN6BUfDTDb1pB3pSBPn3JdrGjAQAAAAAAAAAAAAA	1799544648274285/751
shop	claims-33	format=1 writes=2 count=1 rows=oRUjM9PoHQjP2dafUosMEoPJdrGjAQAAAAAAAAAAAAA	1799544648274285/753
shop	claims-16	format=1 writes=4 count=2 rows=kAKIKTs5G37chdNSjtgFUo3JdrGjAQAAAAAAAAAAAADQu+OAdmYVmB603TWpyHNeF8l2saMBAAAAAAAAAAAAAA	1799544648274285/757
shop	claims-02	format=1 writes=2 count=1 rows=QrS9b8USPWR/Mc7HeSf/ZZfJdrGjAQAAAAAAAAAAAAA	1799544648274285/759
shop	claims-40	format=1 writes=2 count=1 rows=KMkumbtgx/sDTfmiy0vat57JdrGjAQAAAAAAAAAAAAA	1799544648274285/761
shop	claims-35	format=1 writes=2 count=1 rows=Y/hPlMT4DKq9PsTGXW8uO6PJdrGjAQAAAAAAAAAAAAA	1799544648274285/763
shop	claims-44	format=1 writes=4 count=2 rows=bMVqk6C8SA3Ek2jxrzvUyqrJdrGjAQAAAAAAAAAAAADsl2n9tIPgGnYipqM9eAR1icl2saMBAAAAAAAAAAAAAA	1799544648274285/765
shop	claims-48	format=1 writes=4 count=2 rows=MNWLfipFGP9I674H1yLuKLbJdrGjAQAAAAAAAAAAAADwdjvqKohawFpD85Bz9ocMQcl2saMBAAAAAAAAAAAAAA	1799544648274285/767
shop	tasks-31	format=1 writes=2 token=1799544649166315 count=1 rows=H6i9YxfUARlABmek+othRgAAAAAAAAAA0sl2saMBAABKAALr0/tPAQAAAOvbyJzSlZkDBnJlcG9ydAABAcDi4OmvNNHr4OmvNAEBYQdleGFtcGxlwOLg6a80AAAAwOLg6a80AQDA4uDprzQA	1799544648274285/769
shop	tasks-21	format=1 writes=1 token=1799544652374408 count=1 rows=NQMZL2GSIf8HP8EwJagc1lcKt5ejAQAA3x23l6MBAAAlAAHr0/tPAwAAAIjDjJ7SlZkDAWEEB21pZ3JhdGXThOHprzS4FwA	1799544648274285/780
shop	tasks-04	format=1 writes=2 token=1799544652360626 count=1 rows=5O0yBC+E4U+mxskETkrsmAAAAAAAAAAA5lU4/aIBAAAUAAHr0/tPAgAAALLXi57SlZkDAWEB	1799544648274285/781
shop	tasks-28	format=1 writes=2 token=1799544652403121 count=1 rows=fNR0JsRfYpRRtNDkqf+wgAAAAAAAAAAAdMZEIaMBAAA6AAMAAAAAAAAAALGjjp7SlZkDBHNob3ABYbGjjp7SlZkDsaOOntKVmQPHxo2e0pWZA8nGjZ7ylZkDAAA	1799544648274285/783
shop	leader	format=1 term=28792714437664 sequence=14 owner= writer=a member=0 leads=false transfer=false waits=0,0,6000 keys=3427 addresses= note=ICSE0y8aAAAAAAAAAAAAAAE jobs=3000,3685467447619584,1885922795595909,2968 yields=false	1799544648274285/784
\.
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
